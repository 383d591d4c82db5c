export * from "../../../cluster/authorization-server/person.ts"
