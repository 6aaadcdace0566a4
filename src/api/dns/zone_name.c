#include "api/dns/zone_name.h"

#include <string.h>

struct lookup_name zone_name(const struct query_name *asked, char room[ZONE_NAME_MAX])
{
    struct query_name_text name = asked->name;

    if (asked->cluster.len) {
        memcpy(room, name.text, name.len);
        room[name.len] = '@';
        memcpy(room + name.len + 1, asked->cluster.text, asked->cluster.len);
        name = (struct query_name_text){room, name.len + 1 + asked->cluster.len};
    }
    return lookup_name(ZONE_NAME_SPACE, strlen(ZONE_NAME_SPACE), name.text, name.len);
}

bool zone_name_has_cluster(const struct lookup_map *map, const struct query_name *asked)
{
    struct query_name bare = {.name = {"", 0}, .cluster = asked->cluster};
    char room[ZONE_NAME_MAX];
    struct lookup_name name = zone_name(&bare, room);
    struct lookup_row_ref row;

    return lookup_find(map, &name, &row) == 0 && !row.gone;
}
