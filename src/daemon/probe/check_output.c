#include "daemon/probe/check_output.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define CHUNK      4096
#define CHUNKS_MAX 32 /* per call, so that other descriptors are not starved */

int check_output_open(struct check_output *out, int fds[3])
{
    int ends[2];
    *out = (struct check_output){.fd = -1};
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (null < 0)
        return 1;
    if (pipe2(ends, O_CLOEXEC) < 0) {
        close(null);
        return 1;
    }
    fcntl(ends[0], F_SETFL, O_NONBLOCK); /* the write end stays blocking, as programs expect */
    out->fd = ends[0];
    fds[0] = null;
    fds[1] = fds[2] = ends[1];
    return 0;
}

void check_output_close_child_fds(const int fds[3])
{
    close(fds[0]);
    close(fds[1]);
}

void check_output_read(struct check_output *out)
{
    char chunk[CHUNK];
    for (int i = 0; i < CHUNKS_MAX && out->fd >= 0; i++) {
        ssize_t got = read(out->fd, chunk, sizeof chunk);
        if (got < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (got <= 0) {
            check_output_close(out);
            return;
        }
        size_t space = sizeof out->text - out->len;
        size_t keep = (size_t)got < space ? (size_t)got : space;
        memcpy(out->text + out->len, chunk, keep);
        out->len += keep;
    }
}

void check_output_append(struct check_output *out, struct buf *text)
{
    const char *separator = ": "; /* goes before the next visible character */
    check_output_read(out);
    for (size_t i = 0; i < out->len; i++) {
        unsigned char ch = (unsigned char)out->text[i];
        bool is_space = ch == ' ' || ch == 0x7f || ch < 0x20;
        if (is_space && separator[0] == '\0')
            separator = " ";
        if (is_space)
            continue;
        buf_str(text, separator);
        buf_byte(text, ch);
        separator = "";
    }
}

void check_output_close(struct check_output *out)
{
    if (out->fd >= 0)
        close(out->fd);
    out->fd = -1;
}
