/* The images of the cluster. */
#include "api/v1/native.h"
#include "api/v1/native_ask.h"
#include "wire/gen/image.h"

void native_images(struct exchange *x)
{
    native_ask(x, WIRE_GET_IMAGES, &(struct get_images){0}, native_list);
}

void native_images_prune(struct exchange *x)
{
    native_ask(x, WIRE_PRUNE_IMAGES, &(struct prune_images){0}, native_one);
}
