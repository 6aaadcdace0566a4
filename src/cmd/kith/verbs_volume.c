/* The subcommands for named volumes and files. */
#include "cmd/kith/data/volumes.h"
#include "cmd/kith/verbs.h"

static const struct verb verbs[] = {
    {"volumes", "[STACK]", 0, 1, 0, "list the volumes with host, size, copies and last backup",
     "The size is measured at least every ten minutes. NOTE says why the last move or creation failed. If\n"
     "a volume has standby copies, COPIES has the host and age of each, and PROBLEM says why the volume is\n"
     "less protected than its services ask for. ASIDE lists the hosts that keep data from before a\n"
     "failover. FALLBACK lists the hosts that keep the volume without btrfs, which is slower, and why.\n",
     "kith volumes shop", kith_volumes},
    {"volume create", "NAME", 1, 1, F(STACK) | F(HOST), "create an empty volume",
     "A service creates the volumes that it mounts automatically. Use this for an external volume, or to\n"
     "choose the host. The volume `data` of the stack shop is called shop_data. With --stack, `kith down\n"
     "--volumes` removes it.\n",
     "kith volume create uploads --host web2", kith_volume_create},
    {"volume import", "NAME [SOURCE]", 1, 2, F(STACK) | F(HOST) | F(FROM_DOCKER),
     "create a volume from existing files",
     "SOURCE is a local directory, a tar archive, or - for one on standard input. With --from-docker it is\n"
     "a volume of the local Docker, by default the one called NAME; reading that needs root. Owners, modes\n"
     "and times are kept. Stop whatever writes to the files first. An existing volume is never\n"
     "overwritten.\n",
     "kith volume import shop_db ./pgdata", kith_volume_import},
    {"volume move", "NAME [HOST]", 1, 2, F(EMPTY) | F(WAIT),
     "move a volume and its services to another host",
     "The files are copied while the services run. Then the services stop, the last changes are copied,\n"
     "and they start on the new host. If they do not become healthy there, everything moves back. The\n"
     "command waits for the result, and the move goes on without it. Naming the present host cancels a\n"
     "move. If the volume's host is down permanently, --empty lets the services start with empty volumes.\n"
     "With --wait, the command then also waits until they are healthy.\n",
     "kith volume move shop_db web2", kith_volume_move},
    {"volume promote", "NAME [HOST]", 1, 2, F(FORCE) | F(WAIT),
     "fail a volume over to a standby copy",
     "Use it when the volume's host is down. The standby with the newest copy, or HOST, takes over the\n"
     "volume and those tied to it, however old its copy is. Writes after that copy are lost. The command\n"
     "prints the copy's age. With --wait, it then also waits until the services are healthy.\n"
     "A promotion needs a majority of the voters. If that is missing, --force first does `kith voters\n"
     "reset --force`. Make sure that the missing hosts are off: a host that is only partitioned keeps\n"
     "writing to the volume.\n",
     "kith volume promote shop_db --wait", kith_volume_promote},
    {"volume verify", "NAME", 1, 1, 0, "verify the standby copies of a volume",
     "Each standby reads its whole copy from its disk, as it does once a day. The command waits for that,\n"
     "and fails unless every copy is sound. A damaged copy is replaced automatically.\n",
     "kith volume verify shop_db", kith_volume_verify},
    {"volume snapshot", "NAME", 1, 1, F(REMOVE), "take a snapshot of a volume, or remove one",
     "The volume needs `copies` or `snapshots` under `data`. The snapshot also has the volumes that are\n"
     "tied to it, and the services keep running. It stays on the volume's present host until --remove\n"
     "names its id.\n",
     "kith volume snapshot shop_db", kith_volume_snapshot},
    {"volume snapshots", "NAME", 1, 1, 0, "list the snapshots of a volume",
     "REASON is update (before a new version of SERVICE), request, or restore (the data that a restore has\n"
     "replaced). A snapshot is unavailable while the volume is on another host.\n",
     "kith volume snapshots shop_db", kith_volume_snapshots},
    {"volume restore", "NAME SNAPSHOT", 2, 2, 0, "replace the data of a volume with a snapshot",
     "The volumes that are tied to it are restored too. Everything that mounts them stops, and starts\n"
     "again. The previous data are kept as a new snapshot.\n",
     "kith volume restore shop_db 01M8Z3V6Q4T9XK2B7N5RWC0HDE", kith_volume_restore},
    {"cp", "SERVICE:PATH LOCAL | LOCAL SERVICE:PATH", 2, 2, F(STACK),
     "copy files into or out of a running instance",
     "It runs sh and tar in the instance, as its user, and so reaches its volumes too. SERVICE/SLOT names\n"
     "one replica. If the destination is a directory, the copy is put into it. A local directory that\n"
     "exists is not merged. An upload of one regular file overwrites an existing file only once it has\n"
     "arrived completely, if its directory is writable. That needs rm, wc and space for a second copy.\n",
     "kith cp -p shop ./dump.sql db:/tmp", kith_cp},
    {"volume rm", "NAME...", 1, CHANGE_NAMES_MAX, 0, "delete volumes and their files",
     "A volume that a service mounts is refused, even if that service is stopped.\n",
     "kith volume rm shop_db", kith_volume_rm},
};

const struct verb_table verbs_of_volumes = {verbs, sizeof(verbs) / sizeof(*verbs)};
