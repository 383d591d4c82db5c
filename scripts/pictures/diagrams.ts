/** Two diagrams for the README: a refresh, and a refresh whose member is killed. */

import type { Sequence } from "./sequence.ts"

const SERVER = "authorization server"

export const REFRESH: Sequence = {
  title: "One refresh: one member gets the turn, one request leaves, all have the new token",
  actors: ["phone", "laptop (leads)", "desktop", "desktop's courier", SERVER],
  steps: [
    { from: "desktop", to: "laptop (leads)", text: "may I refresh?" },
    { from: "laptop (leads)", to: "phone", text: "desktop's turn" },
    { all: "a majority has written it down: this refresh token may be spent, by desktop alone" },
    { from: "desktop", to: "desktop's courier", text: "go" },
    { from: "desktop's courier", to: SERVER, text: "POST, once", strong: true },
    { from: SERVER, to: "desktop's courier", text: "the next pair", strong: true },
    { at: "desktop's courier", text: "writes it down, sealed" },
    { from: "desktop's courier", to: "desktop", text: "the answer" },
    { from: "desktop", to: "laptop (leads)", text: "the result" },
    { from: "laptop (leads)", to: "phone", text: "the result" },
    { all: "a majority has written it down: everybody uses the new token" },
  ],
}

export const FAILOVER: Sequence = {
  title: "The holder of the turn is killed while its request is under way",
  actors: ["phone", "laptop (leads)", "desktop", "desktop's courier", SERVER],
  steps: [
    { from: "desktop", to: "desktop's courier", text: "go" },
    { from: "desktop's courier", to: SERVER, text: "POST, once", strong: true },
    { at: "desktop", text: "kill -9", bad: true },
    { from: SERVER, to: "desktop's courier", text: "the next pair", strong: true },
    { at: "desktop's courier", text: "writes it down, sealed" },
    { all: "nobody guesses: the others go on with the old token, and send nothing" },
    { from: "desktop's courier", to: "desktop", text: "starts a host" },
    { from: "desktop", to: "laptop (leads)", text: "the result" },
    { from: "laptop (leads)", to: "phone", text: "the result" },
    { all: "everybody uses the new token; nobody has to log in" },
  ],
}
