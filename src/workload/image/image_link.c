#include "workload/image/image_link.h"

#include "core/wire/frame.h"
#include "lib/os/file.h"
#include "workload/runtime/images.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#define REASON_WAIT_MS 5000 /* the other host's error message arrives after the end of its data */

static bool connect_to_daemon(int fd, const char *store)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int dir = open(store, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return false;
    snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/" IMAGES_SOCKET, dir);
    bool ok = connect(fd, (struct sockaddr *)&at, sizeof at) == 0;
    close(dir);
    return ok;
}

static bool send_descriptor(int control, int fd, const struct image_call *call)
{
    const int fds[2] = {fd, fd};
    struct buf request = {0};
    union {
        struct cmsghdr head;
        char space[CMSG_SPACE(sizeof fds)];
    } cmsg = {.space = {0}};
    cmsg.head = (struct cmsghdr){
        .cmsg_len = CMSG_LEN(sizeof fds), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(CMSG_DATA(&cmsg.head), fds, sizeof fds);
    image_call_encode(&request, call);
    struct msghdr msg = {.msg_iov = &(struct iovec){request.data, request.len},
                         .msg_iovlen = 1,
                         .msg_control = &cmsg,
                         .msg_controllen = sizeof cmsg};
    bool ok = sendmsg(control, &msg, MSG_NOSIGNAL) >= 0;
    buf_deinit(&request);
    return ok;
}

bool image_link_open(struct image_link *ret, const char *store, const struct image_call *call)
{
    int pair[2];
    ret->data = -1;
    ret->control = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (ret->control < 0 || !connect_to_daemon(ret->control, store) ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return false;
    ret->data = pair[0];
    bool ok = send_descriptor(ret->control, pair[1], call);
    close(pair[1]);
    return ok;
}

void image_link_close(struct image_link *l)
{
    if (l->data >= 0)
        close(l->data);
    if (l->control >= 0)
        close(l->control);
    l->data = l->control = -1;
}

void image_link_set_timeout(const struct image_link *l, unsigned timeout_s)
{
    struct timeval timeout = {.tv_sec = timeout_s};
    setsockopt(l->data, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    setsockopt(l->data, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
}

const char *image_link_error(const struct image_link *l, struct arena *mem)
{
    char why[1024];
    if (l->data < 0)
        return arena_printf(mem, "this host's daemon does not answer: %s", strerror(errno));
    if (errno == EAGAIN)
        return "it did not answer in time";
    ssize_t got = poll(&(struct pollfd){.fd = l->control, .events = POLLIN}, 1, REASON_WAIT_MS) > 0
                      ? recv(l->control, why, sizeof why, 0)
                      : 0;
    return got > 0 ? arena_str(mem, bytes_of(why, (size_t)got)) : "the connection was closed";
}

bool image_link_read(int fd, void *ret, size_t len)
{
    for (size_t at = 0; at < len;) {
        errno = 0;
        ssize_t got = read(fd, (uint8_t *)ret + at, len - at);
        if (got <= 0 && errno != EINTR)
            return false;
        at += got > 0 ? (size_t)got : 0;
    }
    return true;
}

bool image_link_write(int fd, struct bytes data)
{
    for (size_t at = 0; at < data.len;) {
        ssize_t put = write(fd, data.data + at, data.len - at);
        if (put < 0 && errno != EINTR)
            return false;
        at += put > 0 ? (size_t)put : 0;
    }
    return true;
}

bool image_link_read_all(int fd, struct buf *ret)
{
    int r = file_read_all(fd, ret, FRAME_MAX_BYTES);
    errno = r == FILE_TOO_LONG ? EFBIG : -r;
    return r == 0;
}
