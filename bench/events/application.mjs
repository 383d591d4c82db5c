// An application that makes the calls that `device.ts` sends. It is JavaScript, so that its start
// doesn't include the removal of types.

const [library, options] = process.argv.slice(2)
const opening = import(library).then(({ openSession }) =>
  openSession({ ...JSON.parse(options), waitForMember: true }),
)

process.on("disconnect", () => process.exit())
process.on("message", (call) => void answer(call))

async function answer({ args, method }) {
  try {
    const session = await opening
    process.send({ value: await session[method](...args) })
  } catch ({ kind, message }) {
    process.send({ error: { kind, message } })
  }
}
