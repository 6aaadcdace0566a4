#include "daemon/probe/check_output.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define CHUNK      4096
#define CHUNKS_MAX 32 /* per call, so that other descriptors are not starved */

int printed_open(struct printed *p, int fds[3])
{
    int ends[2];
    *p = (struct printed){.fd = -1};
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (null < 0)
        return 1;
    if (pipe2(ends, O_CLOEXEC) < 0) {
        close(null);
        return 1;
    }
    fcntl(ends[0], F_SETFL, O_NONBLOCK); /* the write end stays blocking, as programs expect */
    p->fd = ends[0];
    fds[0] = null;
    fds[1] = fds[2] = ends[1];
    return 0;
}

void printed_hand_over(const int fds[3])
{
    close(fds[0]);
    close(fds[1]);
}

void printed_read(struct printed *p)
{
    char chunk[CHUNK];
    for (int i = 0; i < CHUNKS_MAX && p->fd >= 0; i++) {
        ssize_t got = read(p->fd, chunk, sizeof chunk);
        if (got < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (got <= 0) {
            printed_close(p);
            return;
        }
        size_t room = sizeof p->text - p->len;
        size_t keep = (size_t)got < room ? (size_t)got : room;
        memcpy(p->text + p->len, chunk, keep);
        p->len += keep;
    }
}

void printed_add(struct printed *p, struct buf *text)
{
    const char *before = ": "; /* goes before the next visible character */
    printed_read(p);
    for (size_t i = 0; i < p->len; i++) {
        unsigned char at = (unsigned char)p->text[i];
        bool blank = at == ' ' || at == 0x7f || at < 0x20;
        if (blank && before[0] == '\0')
            before = " ";
        if (blank)
            continue;
        buf_str(text, before);
        buf_byte(text, at);
        before = "";
    }
}

void printed_close(struct printed *p)
{
    if (p->fd >= 0)
        close(p->fd);
    p->fd = -1;
}
