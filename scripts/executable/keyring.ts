/** Stands for the package `@napi-rs/keyring` inside the executable. */

import { homedir, tmpdir } from "node:os"
import { getRawAsset } from "node:sea"

import type * as Keyring from "@napi-rs/keyring"

import { loadNative } from "./native.ts"

const { XDG_RUNTIME_DIR: session } = process.env
const folders = [tmpdir(), ...(session ? [session] : []), homedir()]
const keyring = loadNative(new Uint8Array(getRawAsset("keyring.node")), folders) as typeof Keyring

export const AsyncEntry: typeof Keyring.AsyncEntry = keyring.AsyncEntry
