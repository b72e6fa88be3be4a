"""Terminates TLS in front of PostgreSQL, as providers do, and sends each response in one write of full TLS records.

Arguments: the server's port, a certificate and its key. Prints its own port.
"""

import socket
import ssl
import sys
import threading

READY = b"Z\0\0\0\5I"

context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(sys.argv[2], sys.argv[3])


def answer(server, client, tls, outgoing, lock):
    gathered = b""
    while data := server.recv(65536):
        gathered += data
        if gathered.endswith(READY):
            with lock:
                tls.write(gathered)
                client.sendall(outgoing.read())
            gathered = b""


def serve(client):
    client.recv(8)
    client.sendall(b"S")
    incoming, outgoing, lock = ssl.MemoryBIO(), ssl.MemoryBIO(), threading.Lock()
    tls = context.wrap_bio(incoming, outgoing, server_side=True)
    server = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
    threading.Thread(target=answer, args=(server, client, tls, outgoing, lock)).start()
    while received := client.recv(65536):
        with lock:
            incoming.write(received)
            try:
                while request := tls.read(65536):
                    server.sendall(request)
            except ssl.SSLWantReadError:
                client.sendall(outgoing.read())


listener = socket.create_server(("127.0.0.1", 0))
print("port", listener.getsockname()[1], flush=True)
while True:
    threading.Thread(target=serve, args=(listener.accept()[0],)).start()
