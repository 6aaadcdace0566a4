#ifndef KITH_CMD_KITH_ARGS_H
#define KITH_CMD_KITH_ARGS_H
/*
 * The command line of `kith` as data. Flags may appear anywhere; `--flag VALUE`, `--flag=VALUE`, `-f VALUE` and
 * `-fVALUE` are the same, and so are `-i -t` and `-it`; what follows `--` is not a flag.
 * Which flags a command takes is checked by kith.c.
 */
#include "formats/view/view.h"
#include "lib/base/buf.h"

#define ARGS_WORDS_MAX 600
#define ARGS_LIST_MAX  32

enum flag_id {
    FLAG_ADDR,
    FLAG_OUTPUT,
    FLAG_HELP,
    FLAG_VERSION,
    FLAG_INSECURE,
    FLAG_KEY,
    FLAG_DIR,
    FLAG_CONTEXT,
    FLAG_TIMEOUT,
    FLAG_GLOBAL_COUNT, /* every command accepts the flags above */
    FLAG_BIND = FLAG_GLOBAL_COUNT,
    FLAG_ADVERTISE,
    FLAG_OPEN_FIREWALL,
    FLAG_PROXY,
    FLAG_NO_PROXY,
    FLAG_PACKAGE,
    FLAG_SETUP_END, /* only `kith setup` accepts those from FLAG_BIND to here */
    FLAG_ALL = FLAG_SETUP_END,
    FLAG_FOLLOW,
    FLAG_TAIL,
    FLAG_DOT,
    FLAG_LIMIT,
    FLAG_WAIT,
    FLAG_CASCADE,
    FLAG_PURGE,
    FLAG_EXPECT,
    FLAG_DEPENDS,
    FLAG_KEEP_DAEMONS,
    FLAG_REVOKE,
    FLAG_FOUNDER,
    FLAG_ALLOW_OLDER,
    FLAG_KIND,
    FLAG_ROLE,
    FLAG_SEED,
    FLAG_EXPIRES,
    FLAG_NAME,
    FLAG_OUT,
    FLAG_FORCE,
    FLAG_MESSAGES,
    FLAG_PRIORITY,
    FLAG_LINES,
    FLAG_SORT,
    FLAG_SINCE,
    FLAG_UNTIL,
    FLAG_GREP,
    FLAG_STREAM,
    FLAG_FOR,
    FLAG_LOOKUP,
    FLAG_ID,
    FLAG_TAG,
    FLAG_TTL,
    FLAG_PORT_NAME,
    FLAG_ACK,
    FLAG_REMOVE,
    FLAG_EMPTY,
    FLAG_HOST,
    FLAG_FROM_DOCKER,
    FLAG_FROM,
    FLAG_AT,
    FLAG_SNAPSHOT,
    FLAG_PASSWORD_SECRET,
    FLAG_CREDENTIALS,
    FLAG_HOSTS,
    FLAG_TRUSTED_PROXIES,
    FLAG_HTTP_PORT,
    FLAG_HTTPS_PORT,
    FLAG_INTERFACE,
    FLAG_HOOK,
    FLAG_SECRET,
    FLAG_ACCEPT_TERMS,
    FLAG_CA,
    FLAG_CA_CERT,
    FLAG_ENV,
    FLAG_ZONE,
    FLAG_RESOLVER,
    FLAG_NO_DNS_CHECK,
    FLAG_ENDPOINT,
    FLAG_HEADER,
    FLAG_LOGS,
    FLAG_SYSLOG,
    FLAG_METRICS,
    FLAG_TRACES,
    FLAG_LOSE,
    FLAG_APPLY,
    FLAG_PLACEMENT,
    FLAG_FILE,
    FLAG_MONTH,
    FLAG_BY,
    FLAG_WHO,
    FLAG_OBJECT,
    FLAG_EXPORT,
    FLAG_GATEWAY,
    FLAG_AS,
    FLAG_SERVICES,
    FLAG_KEYS,
    FLAG_LOST,
    FLAG_DRILL,
    FLAG_AUTO,
    FLAG_EVERY,
    FLAG_DEFINITIONS_ONLY,
    FLAG_COMPOSE_FILE,
    FLAG_STACK,
    FLAG_ENV_FILE,
    FLAG_PROFILE,
    FLAG_DRY_RUN,
    FLAG_IGNORE,
    FLAG_PUBLISH,
    FLAG_PULL,
    FLAG_BUILDER,
    FLAG_SERVICE,
    FLAG_UNTAG,
    FLAG_DETACH,
    FLAG_WITH_DATA,
    FLAG_PLAIN,
    FLAG_STAGE,
    FLAG_KEEP,
    FLAG_DOWNGRADE,
    FLAG_RESTORE,
    FLAG_TIMESTAMPS,
    FLAG_VOLUMES,
    FLAG_TOPICS,
    FLAG_STREAMS,
    FLAG_QUEUES,
    FLAG_ROLES,
    FLAG_SIZE,
    FLAG_AGE,
    FLAG_DEADLINE,
    FLAG_BACKOFF,
    FLAG_TRIES,
    FLAG_AFTER,
    FLAG_PRIORITIES,
    FLAG_INTERACTIVE,
    FLAG_TTY,
    FLAG_NO_TTY,
    FLAG_USER,
    FLAG_WORKDIR,
    FLAG_NO_DEPS,
    FLAG_DEEP,
    FLAG_RESTART,
    FLAG_DOWNLOAD,
    FLAG_SKIP_REHEARSAL,
    FLAG_UPGRADE_DATA,
    FLAG_DEPLOY_ONLY, /* only `kith deploy` accepts the flags below */
    FLAG_ADOPT = FLAG_DEPLOY_ONLY,
    FLAG_REMOVE_ORPHANS,
    FLAG_BUILD,
    FLAG_NO_BUILD,
    FLAG_IMPORT_VOLUMES,
    FLAG_CLONE_FROM,
    FLAG_REHEARSE,
    FLAG_SYNC,
    FLAG_ARCHIVE,
    FLAG_ORIGIN,
    FLAG_COMMIT,
    FLAG_BUILD_MEMORY,
    FLAG_BUILD_CACHE,
    FLAG_BUILDER_IMAGE,
    FLAG_ONE_COMMAND, /* each flag below names the only command that accepts it, and needs no bit */
    FLAG_ADDRESS = FLAG_ONE_COMMAND,
    FLAG_PROVIDER,
    FLAG_PROXY_PROTOCOL,
    FLAG_SEVERITY,
    FLAG_TEMPLATE,
    FLAG_ALLOW_DOWNTIME,
    FLAG_COUNT,
};

__extension__ typedef unsigned __int128 flag_set;
static_assert(FLAG_DEPLOY_ONLY - FLAG_SETUP_END < 126, "each flag needs a bit of a flag_set");

/* The global flags share one bit, because a set has all of them or none. So do those of setup, and those of deploy. */
#define FLAG_BIT(id)                                                                               \
    ((flag_set)((id) < FLAG_ONE_COMMAND)                                                           \
     << ((id) < FLAG_GLOBAL_COUNT   ? 0                                                            \
         : (id) < FLAG_SETUP_END    ? 1                                                            \
         : (id) >= FLAG_DEPLOY_ONLY ? 2                                                            \
                                    : (id) + 3 - FLAG_SETUP_END))
#define FLAGS_GLOBAL FLAG_BIT(FLAG_ADDR)
#define FLAGS_SETUP  FLAG_BIT(FLAG_BIND)

/* A FLAG_CHOICE without a value selects its first choice. */
enum flag_type {
    FLAG_SWITCH,
    FLAG_TEXT,
    FLAG_LIST,
    FLAG_DURATION,
    FLAG_NUMBER,
    FLAG_FORMAT,
    FLAG_CHOICE
};

struct flag {
    const char *name; /* without -- */
    char letter;      /* 0: none */
    enum flag_type type;
    const char *value; /* placeholder for the value in help */
    const char *help;
    const char *command; /* one that accepts it without a bit, as its subcommands do; may be NULL */
};

extern const struct flag args_flags[FLAG_COUNT];

/* Whether the flag is in the set, or belongs to this command. With a NULL `command`, only the set counts. */
bool args_is_accepted(enum flag_id id, flag_set set, const char *command);

struct args {
    bool given[FLAG_COUNT];
    const char *text[FLAG_COUNT];
    const char *written[FLAG_COUNT]; /* the value as it was given, whatever its type */
    int64_t number[FLAG_COUNT];      /* FLAG_NUMBER; FLAG_DURATION in ms */
    const char *list[FLAG_COUNT][ARGS_LIST_MAX];
    uint32_t list_n[FLAG_COUNT];
    enum view_format format;
    const char *words[ARGS_WORDS_MAX]; /* the command's name and its positional arguments */
    int words_n;
};

enum { ARGS_BAD = 1 };

/* The strings in *ret point into argv. Returns 0, or ARGS_BAD with the error in *why. */
int args_parse(struct args *ret, int argc, char **argv, struct buf *why);

bool args_has(const struct args *a, enum flag_id id);
/* Returns the number of words in a command's `name` if the first arguments are those words, and otherwise 0. */
int args_match_name(const struct args *a, const char *name);
/* Returns the first `words` arguments, separated by spaces. */
const char *args_join_words(const struct args *a, int words, struct arena *mem);
/* Removes the first `words` arguments. */
void args_drop_words(struct args *a, int words);
flag_set args_given(const struct args *a);
/* Returns --since or --until as a wall-clock time, or 0 if it is not given. For these flags, `number` holds the age
 * in ms. */
int64_t args_time_ms(const struct args *a, enum flag_id id);
/* Returns the values of a FLAG_LIST, split at commas, in an array in `mem`. Returns false if a value is longer than
 * `max`, or there are more than `max_count`. */
bool args_split_list(const struct args *a, enum flag_id id, size_t max, uint32_t max_count,
                     const struct bytes **ret, uint32_t *ret_n, struct arena *mem);

/* Whether the flag chooses the daemon or the credentials. */
bool args_selects_cluster(enum flag_id id);
/* Returns the NULL-terminated arguments that repeat `command` on a host. That host connects to its own daemon and uses
 * its own builder, so the flags for those are omitted. */
const char **args_format_for_host(const struct args *a, const char *command, struct arena *mem);
/* Stores one argument for each use of the flag, to pass it to another `kith`. Returns the end of those. */
const char **args_format_flag(const char **ret, const struct args *a, enum flag_id id,
                              struct arena *mem);

/* Splits KEY=VALUE. Returns false if either part is empty. */
bool args_split_pair(struct bytes text, struct pair *ret);
/* Splits each value of a repeated flag in that way, into `mem`. Returns false if one cannot be split. */
bool args_read_pairs(const struct args *a, enum flag_id id, const struct pair **ret,
                     uint32_t *ret_n, struct arena *mem);

/* "--NAME VALUE" as help shows it, with the letter in front if there is one. */
void args_print_flag(struct buf *out, enum flag_id id);

#endif
