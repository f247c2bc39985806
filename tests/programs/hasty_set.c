/* A set on port 7000 that never syncs its file. Each connection brings one line, which is appended to the file. The reply is
 * the whole file. */
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <unistd.h>

int main(void) {
    static char bytes[65536];
    int file = open("elements", O_RDWR | O_CREAT | O_APPEND, 0644);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7000)};
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 8) != 0) return 1;
    sync();
    puts("ready");
    fflush(stdout);
    for (;;) {
        int client = accept(listener, NULL, NULL);
        ssize_t length = read(client, bytes, sizeof bytes);
        if (length > 1 && write(file, bytes, length - 1) < 0) return 1;
        length = pread(file, bytes, sizeof bytes, 0);
        send(client, bytes, length, MSG_NOSIGNAL);
        close(client);
    }
}
