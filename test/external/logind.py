"""A logind that knows of sleep alone, on whatever bus DBUS_SYSTEM_BUS_ADDRESS names. Python, since it gives file descriptors away.

It hears "sleep" and "wake" on its input, and says "locked" for each lock that it gave and "asleep" once all are back.
"""

import os
import selectors
import socket
import struct
import sys

NAME, PATH = "org.freedesktop.login1", "/org/freedesktop/login1"
BUS, BUS_PATH = "org.freedesktop.DBus", "/org/freedesktop/DBus"
CALL, REPLY, ERROR, SIGNAL = 1, 2, 3, 4
FIELDS = {1: "o", 2: "s", 3: "s", 4: "s", 5: "u", 6: "s", 7: "s", 8: "g", 9: "u"}


def pad(data, to):
    return data + b"\0" * (-len(data) % to)


def text(value, size="<I"):
    return struct.pack(size, len(value)) + value.encode() + b"\0"


class Bus:
    def __init__(self, address):
        kind, name = address.split(":")[1].split(",")[0].split("=")
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.connect(name if kind == "path" else "\0" + name)
        self.socket.sendall(b"\0AUTH EXTERNAL " + str(os.getuid()).encode().hex().encode() + b"\r\n")
        self.socket.recv(1024)
        self.socket.sendall(b"NEGOTIATE_UNIX_FD\r\n")
        self.socket.recv(1024)
        self.socket.sendall(b"BEGIN\r\n")
        self.serial = 0
        self.call("Hello")
        self.call("RequestName", "su", pad(text(NAME), 4) + struct.pack("<I", 4))

    def call(self, member, signature="", body=b""):
        self.send(CALL, {1: BUS_PATH, 2: BUS, 3: member, 6: BUS}, signature, body)

    def send(self, kind, fields, signature="", body=b"", fds=()):
        self.serial += 1
        header = b""
        for code, value in {**fields, 8: signature, 9: len(fds)}.items():
            of = FIELDS[code]
            header = pad(header, 8) + bytes([code]) + text(of, "B")
            if of == "u":
                header = pad(header, 4) + struct.pack("<I", value)
            else:
                header = header + text(value, "B") if of == "g" else pad(header, 4) + text(value)
        start = struct.pack("<cBBBIII", b"l", kind, 0, 1, len(body), self.serial, len(header))
        socket.send_fds(self.socket, [pad(start + header, 8) + body], fds)

    def receive(self):
        start = self.socket.recv(16, socket.MSG_WAITALL)
        if len(start) < 16:
            sys.exit()
        _, kind, _, _, length, serial, size = struct.unpack("<cBBBIII", start)
        rest = self.socket.recv(size + -size % 8 + length, socket.MSG_WAITALL)
        fields, at = {}, 0
        while at < size:
            at += -at % 8
            code, of, at = rest[at], chr(rest[at + 2]), at + 4
            if of == "g":
                at += rest[at] + 2
                continue
            (number,) = struct.unpack_from("<I", rest, at)
            at += 4
            fields[code] = number if of == "u" else rest[at : at + number].decode()
            at += 0 if of == "u" else number + 1
        return kind, serial, fields


def say(word):
    print(word, flush=True)


bus = Bus(os.environ["DBUS_SYSTEM_BUS_ADDRESS"])
waiting = selectors.DefaultSelector()
waiting.register(bus.socket, selectors.EVENT_READ)
waiting.register(0, selectors.EVENT_READ)
locks, sleeping = set(), False


def tell(start):
    fields = {1: PATH, 2: NAME + ".Manager", 3: "PrepareForSleep"}
    bus.send(SIGNAL, fields, "b", struct.pack("<I", start))


def answer(kind, serial, fields):
    if kind != CALL:
        return
    to = {5: serial, 6: fields[7]}
    if fields[3] != "Inhibit":
        return bus.send(ERROR, {4: BUS + ".Error.UnknownMethod", **to})
    if sleeping:
        return bus.send(ERROR, {4: NAME + ".OperationInProgress", **to})
    kept, given = os.pipe()
    bus.send(REPLY, to, "h", struct.pack("<I", 0), [given])
    os.close(given)
    locks.add(kept)
    waiting.register(kept, selectors.EVENT_READ)
    say("locked")


while True:
    for key, _ in waiting.select():
        if key.fileobj == bus.socket:
            answer(*bus.receive())
        elif key.fileobj == 0:
            sleeping = os.read(0, 100) == b"sleep\n"
            tell(sleeping)
        else:
            waiting.unregister(key.fileobj)
            locks.remove(key.fileobj)
        if sleeping and not locks and key.fileobj != bus.socket:
            say("asleep")
