"""A mock of the resource that the leader uses. It refuses old fencing tokens, and checks that each token has one owner."""

import socket

listener = socket.socket(type=socket.SOCK_DGRAM)
listener.bind(("", 7000))
owners: dict[int, str] = {}
print("listening")
while True:
    number, name = listener.recv(100).decode().split()
    token = int(number)
    if owners.setdefault(token, name) != name:
        print(f"error: {owners[token]} and {name} both write with token {token}")
    elif token < max(owners):
        print(f"refused a write of {name} with the old token {token}")
