#ifndef KITH_DAEMON_LOGS_LOG_ENCODING_H
#define KITH_DAEMON_LOGS_LOG_ENCODING_H
/*
 * Encodes the output of instances for syslog, journald and OTLP. A gap becomes a line in the stream `kith` that
 * describes the missing output. The priorities are those of Docker's drivers: info for standard output and err for
 * standard error. No I/O.
 */
#include "core/wire/gen/telemetry.h"
#include "daemon/logs/log_cursors.h"

/* rsyslog truncates messages at 8096 bytes by default, so a longer line is sent in parts. */
#define LOG_SYSLOG_BYTES 8000

enum log_framing {
    LOG_FRAMING_TCP,     /* RFC 5424, with the octet counting of RFC 6587 */
    LOG_FRAMING_UDP,     /* RFC 5424 */
    LOG_FRAMING_LOCAL,   /* as syslog(3), since the readers of /dev/log expect no other form */
    LOG_FRAMING_JOURNAL, /* https://systemd.io/JOURNAL_NATIVE_PROTOCOL/ */
};

struct log_messages { /* empty when zeroed */
    struct buf data;  /* the concatenated messages */
    struct buf ends;  /* array of size_t: the end offset of each message */
};

void log_messages_deinit(struct log_messages *m);

/* Appends a message for each record. Control characters are escaped for syslog, because its files are displayed on
 * terminals. */
void log_encode_messages(struct log_messages *out, enum log_framing framing,
                         const struct log_batch *batch, const struct effect_telemetry *config);

/* Appends an ExportLogsServiceRequest with one resource for each instance. */
void log_encode_otlp(struct buf *out, const struct log_batch *batch,
                     const struct effect_telemetry *config, int64_t wall_ms);

#endif
