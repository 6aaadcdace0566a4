#include "workload/storage/loop_device.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/loop.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define SECTOR_BYTES 4096
#define ATTEMPTS     100 /* other programs may take a free device first */

/* Other errors mean that the device is unused, or is someone else's and forbidden or broken. */
static int inspection_error(int error)
{
    return error == ENOMEM || error == EMFILE || error == ENFILE || error == EINTR ? -error
                                                                                   : -ENXIO;
}

/* -ENXIO if it is not the image's. The open descriptor keeps the device attached, so the result stays true. */
static int open_if_backed_by(struct loop_device *ret, const char *path, const struct stat *image)
{
    struct loop_info64 info;

    ret->fd = open(path, O_RDONLY | O_CLOEXEC);
    if (ret->fd < 0)
        return inspection_error(errno);
    int error = ioctl(ret->fd, LOOP_GET_STATUS64, &info) != 0 ? inspection_error(errno) : 0;

    if (error || info.lo_device != image->st_dev || info.lo_inode != image->st_ino) {
        close(ret->fd);
        return error ? error : -ENXIO;
    }
    if (!(info.lo_flags & LO_FLAGS_AUTOCLEAR)) { /* as losetup leaves it */
        info.lo_flags |= LO_FLAGS_AUTOCLEAR;
        (void)ioctl(ret->fd, LOOP_SET_STATUS64, &info);
    }
    (void)snprintf(ret->path, sizeof(ret->path), "%s", path);
    return 0;
}

/* -ENXIO if the image has no device. */
static int open_attached(struct loop_device *ret, int image_fd)
{
    struct stat image;
    glob_t devices = {0};
    int error = -ENXIO;

    if (fstat(image_fd, &image) != 0)
        return -errno;
    int status = glob("/dev/loop[0-9]*", GLOB_ERR, NULL, &devices);

    for (size_t k = 0; status == 0 && error == -ENXIO && k < devices.gl_pathc; k++)
        error = open_if_backed_by(ret, devices.gl_pathv[k], &image);
    globfree(&devices);
    return status == 0 || status == GLOB_NOMATCH ? error : -EIO;
}

/* Linux before 5.8 lacks LOOP_CONFIGURE, and needs a call for each setting. */
static bool configure(int loop, int image_fd)
{
    struct loop_config config = {
        .fd = (unsigned)image_fd, .block_size = SECTOR_BYTES, .info.lo_flags = LO_FLAGS_AUTOCLEAR};

    if (ioctl(loop, LOOP_CONFIGURE, &config) == 0)
        return true;
    return errno == EINVAL && ioctl(loop, LOOP_SET_FD, (unsigned long)image_fd) == 0 &&
           ioctl(loop, LOOP_SET_STATUS64, &config.info) == 0 &&
           ioctl(loop, LOOP_SET_BLOCK_SIZE, (unsigned long)SECTOR_BYTES) == 0;
}

static int attach_to(struct loop_device *ret, int number, int image_fd)
{
    (void)snprintf(ret->path, sizeof(ret->path), "/dev/loop%d", number);
    int writable = open(ret->path, O_RDWR | O_CLOEXEC);

    if (writable < 0)
        return -errno;
    ret->fd = -1;
    if (configure(writable, image_fd)) {
        (void)ioctl(writable, LOOP_SET_DIRECT_IO, 1UL); /* some file systems lack it */
        /* Without CONFIG_BLK_DEV_WRITE_MOUNTED, Linux refuses to mount a device that is open for writing. */
        ret->fd = open(ret->path, O_RDONLY | O_CLOEXEC);
    }
    int error = ret->fd < 0 ? -errno : 0;

    close(writable);
    return error;
}

static int attach(struct loop_device *ret, int image_fd)
{
    int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC), error = -EBUSY;

    if (control < 0)
        return -errno;
    /* ENXIO: the device was taken, and is being detached again. */
    for (unsigned k = 0; k < ATTEMPTS && (error == -EBUSY || error == -ENXIO); k++) {
        usleep(k * 1000);
        int number = ioctl(control, LOOP_CTL_GET_FREE);

        error = number < 0 ? -errno : attach_to(ret, number, image_fd);
    }
    close(control);
    return error;
}

int loop_device_open(struct loop_device *ret, const char *image)
{
    int image_fd = open(image, O_RDWR | O_CLOEXEC);

    if (image_fd < 0)
        return -errno;
    int error = open_attached(ret, image_fd);

    if (error == -ENXIO)
        error = attach(ret, image_fd);
    close(image_fd);
    return error;
}
