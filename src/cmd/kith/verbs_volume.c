/* The subcommands for named volumes and files. */
#include "cmd/kith/data/volumes.h"
#include "cmd/kith/verbs.h"
#include "core/wire/gen/inventory.h"

static const struct verb verbs[] = {
    {"volumes", "[STACK]", 0, 1, 0, "list the volumes with host, size, copies and last backup",
     "The size is measured at least every ten minutes. NOTE says why the last move or creation failed. If\n"
     "a volume has standby copies, COPIES has the host and age of each, and PROBLEM says why the volume is\n"
     "less protected than its services ask for. ASIDE lists the hosts that keep data from before a\n"
     "failover. FALLBACK lists the hosts that keep the volume without btrfs, which is slower, and why.\n"
     "A second table has the data that `kith volume retained` lists.\n",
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
     "move. If the volume's host or its data are lost, --empty lets the services start with empty volumes.\n"
     "With --wait, the command then also waits until they are healthy.\n",
     "kith volume move shop_db web2", kith_volume_move},
    {"volume promote", "NAME [HOST]", 1, 2, F(FORCE) | F(WAIT),
     "fail a volume over to a standby copy",
     "Use it when the volume's host is down. The standby with the newest copy, or HOST, takes over the\n"
     "volume and those tied to it, however old its copy is. Writes after that copy are lost. The command\n"
     "prints the copy's age. With --wait, it then also waits until the services are healthy.\n"
     "A promotion needs a majority of the voters. If that is missing, --force first does `kith cluster\n"
     "voters reset --force`. Make sure that the missing hosts are off: a host that is only partitioned\n"
     "keeps writing to the volume.\n"
     "A database with data.sync needs --force if that copy may lack commits.\n",
     "kith volume promote shop_db --wait", kith_volume_promote},
    {"volume thaw", "NAME [HOST...]", 1, 1 + MANAGE_DATA_HOSTS_MAX_ITEMS, F(FORCE),
     "let a volume's services run without a majority",
     "A volume with automatic failover is frozen while its host sees no majority of the voters. If the\n"
     "missing hosts are off, name them and add --force. The volume and those tied to it then run until a\n"
     "majority is back, also after a reboot. Without --force, the command only lists the missing hosts.\n"
     "If those hosts are only cut off, a standby takes over there, and the volume has two writers. This\n"
     "side then stops at the first contact, and its writes are retained.\n",
     "kith volume thaw shop_db h2 h3 --force", kith_volume_thaw},
    {"volume ack", "NAME...", 1, CHANGE_NAMES_MAX, 0,
     "acknowledge the writes that a failover has lost",
     "It ends its alerts, and the warning in `kith status`. Retained data are kept.\n",
     "kith volume ack shop_db", kith_volume_ack},
    {"volume verify", "NAME", 1, 1, 0, "verify the standby copies of a volume",
     "Each standby reads its whole copy from its disk, as it does once a day. The command waits for that,\n"
     "and fails unless every copy is sound. A damaged copy is replaced automatically.\n"
     "That includes the copy in a standby cluster, and the command works in that cluster too.\n",
     "kith volume verify shop_db", kith_volume_verify},
    {"volume snapshot", "NAME", 1, 1, F(REMOVE), "take a snapshot of a volume, or remove one",
     "The volume needs `copies` or `snapshots` under `data`. The snapshot also has the volumes that are\n"
     "tied to it, and the services keep running. It stays with the volume until --remove\n"
     "names its id.\n",
     "kith volume snapshot shop_db", kith_volume_snapshot},
    {"volume snapshots", "NAME", 1, 1, 0, "list the snapshots of a volume",
     "REASON is update (before a new version of SERVICE), request, or restore (the data that a restore has\n"
     "replaced). A snapshot is unavailable until it has followed the volume to a new host.\n",
     "kith volume snapshots shop_db", kith_volume_snapshots},
    {"volume restore", "NAME SNAPSHOT", 2, 2, 0,
     "replace a volume with a snapshot or retained data",
     "The volumes that are tied to it are restored too. Everything that mounts them stops, and starts\n"
     "again. The previous data are kept as a new snapshot.\n"
     "Retained data replace only NAME, which may be SERVICE/SLOT, and the volumes that `data.together`\n"
     "ties to it. NAME must be on the host that has these data. The previous data are retained too.\n",
     "kith volume revert shop_db 01M8Z3V6Q4T9XK2B7N5RWC0HDE", kith_volume_restore},
    {"volume retained", "[STACK]", 0, 1, 0, "list the data that Kith has kept aside",
     "REASON is superseded (the volume or slot has continued with other data), failover (they have writes\n"
     "that the standby lacked), restore (a restore has replaced them), or standby (an older snapshot,\n"
     "which expires). `kith volume revert`, `export` and `discard` take the id.\n",
     "kith volume retained shop", kith_volume_retained},
    {"volume export", "NAME|ID", 1, 1, F(OUT),
     "download a volume or retained data as a tar archive",
     "NAME is a volume, or SERVICE/SLOT for a data directory. The archive is of one instant: the services\n"
     "keep running, and are paused only while the last changes are copied.\n"
     "Owners, modes, times and extended attributes are kept, and `kith volume import` reads the archive.\n"
     "The host needs space for it, twice for a volume, during the download. An existing file is not\n"
     "overwritten.\n",
     "kith volume export shop_db --out rows.tar", kith_volume_export},
    {"volume discard", "ID", 1, 1, 0, "delete retained data",
     "Their host must be up. They are also deleted with their volume, by `kith service rm --purge`, and by\n"
     "`kith down --volumes`.\n",
     "kith volume discard 01M8Z3V6Q4T9XK2B7N5RWC0HDE", kith_volume_discard},
    {"volume adopt", "NAME", 1, 1, 0, "accept the files that are in a volume's place",
     "Kith does not start a service on data whose stamp is missing, damaged or that of other data, and\n"
     "neither moves them nor backs them up. First check that the right disk is mounted. If the files are\n"
     "the right ones, this writes a new stamp. NAME is a volume, or SERVICE/SLOT for a data directory\n"
     "or anonymous volumes.\n"
     "\n"
     "The path of a volume with copies or snapshots is a link into the pool. This restores the link and\n"
     "restarts the services. Files that have replaced the link are copied into the pool, whose data are\n"
     "retained. To continue with the pool's data, first move those files away. A container that was\n"
     "running when the link was replaced has kept writing to the pool.\n",
     "kith volume adopt shop_db", kith_volume_adopt},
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
