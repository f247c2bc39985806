"""The few calls of NATS's C library that the client needs.

Debian 12 has no library of NATS for Python.
"""

from ctypes import CDLL, byref, c_char_p, c_int64, c_void_p, string_at

TIMEOUT_MS = c_int64(1000)
NO_RESPONDERS = 34

library = CDLL("libnats.so.3.4")
library.natsStatus_GetText.restype = c_char_p
library.natsMsg_GetData.restype = c_void_p
library.natsMsg_GetReply.restype = c_char_p


class NatsError(Exception):
    pass


class NoRespondersError(NatsError):
    """No subscriber has got the request."""


def check(status: int) -> None:
    if status == NO_RESPONDERS:
        raise NoRespondersError("no responders")
    if status != 0:
        raise NatsError(library.natsStatus_GetText(status).decode())


def take(message: c_void_p) -> tuple[str, str]:
    """Frees a message, and returns its text and its subject for replies."""
    length = library.natsMsg_GetDataLength(message)
    text = string_at(library.natsMsg_GetData(message), length)
    reply_subject = library.natsMsg_GetReply(message) or b""
    library.natsMsg_Destroy(message)
    return text.decode(), reply_subject.decode()


class Connection:
    def __init__(self, host: str) -> None:
        self.handle = c_void_p()
        check(library.natsConnection_ConnectTo(byref(self.handle), host.encode()))

    def request(self, subject: str, text: str) -> str:
        reply = c_void_p()
        check(
            library.natsConnection_RequestString(
                byref(reply), self.handle, subject.encode(), text.encode(), TIMEOUT_MS
            )
        )
        return take(reply)[0]

    def close(self) -> None:
        library.natsConnection_Destroy(self.handle)


class Subscription:
    def __init__(self, connection: Connection, subject: str) -> None:
        self.handle = c_void_p()
        check(
            library.natsConnection_SubscribeSync(
                byref(self.handle), connection.handle, subject.encode()
            )
        )

    def receive(self) -> tuple[str, str]:
        message = c_void_p()
        check(library.natsSubscription_NextMsg(byref(message), self.handle, TIMEOUT_MS))
        return take(message)

    def close(self) -> None:
        library.natsSubscription_Destroy(self.handle)
