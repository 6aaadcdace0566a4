#include "api/dns/query_name.h"

#include "lib/base/ascii.h"

#include <ctype.h>
#include <string.h>

/* Approximate space needed below a domain for TAG.NAME.service. */
#define SUBDOMAIN_BYTES (4 + 2 * (DNS_LABEL_MAX + 1))
#define REVERSE_4       4 /* labels before in-addr.arpa */
#define REVERSE_6       32
#define HEX_PER_BYTE    2

static const uint8_t in_addr_arpa[] = "\7in-addr\4arpa";
static const uint8_t ip6_arpa[] = "\3ip6\4arpa";

/* Accepts host name labels, plus the "_" of service names. */
static bool is_label(const char *s, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (!isalnum((unsigned char)s[i]) && s[i] != '_' && (s[i] != '-' || i == 0 || i + 1 == len))
            return false;
    }
    return true;
}

static bool has_good_labels(const char *text)
{
    for (size_t len; *text; text += len + (text[len] == '.')) {
        len = strcspn(text, ".");
        if (!is_label(text, len))
            return false;
    }
    return true;
}

size_t name_put_labels(uint8_t *out, const char *text, size_t len)
{
    for (size_t from = 0; from <= len;) {
        const char *dot = memchr(text + from, '.', len - from);
        size_t label = (dot ? (size_t)(dot - text) : len) - from;

        if (label == 0 || label > DNS_LABEL_MAX)
            return 0;
        out[from] = (uint8_t)label;
        memcpy(out + from + 1, text + from, label);
        from += label + 1;
    }
    return len + 1;
}

size_t name_from_text(uint8_t out[DNS_NAME_MAX], const char *text)
{
    size_t len = strlen(text);

    len -= len > 0 && text[len - 1] == '.';
    /* A backslash begins an escape in a zone file, and is in no host name. */
    if (len + 2 > DNS_NAME_MAX || strchr(text, '\\') || !name_put_labels(out, text, len))
        return 0;
    out[len + 1] = 0;
    return len + 2;
}

int domain_read(struct domain *ret, const char *text)
{
    uint8_t name[DNS_NAME_MAX];
    size_t len = has_good_labels(text) ? name_from_text(name, text) : 0;

    *ret = (struct domain){0};
    if (len == 0 || len > DNS_NAME_MAX - SUBDOMAIN_BYTES)
        return 1;
    ret->len = (uint8_t)len;
    for (size_t i = 0; i < len; i++) /* length bytes are below 'A', so they stay unchanged */
        ret->name[i] = (uint8_t)tolower(name[i]);
    return 0;
}

/* Returns the number of labels before the suffix `name`, or -1 if the question does not end with it at a label
 * boundary. */
static int labels_before(const struct question *q, const uint8_t *name, size_t len)
{
    if (q->name_len < len)
        return -1;
    size_t from = q->name_len - len;

    if (memcmp(q->lower + from, name, len) != 0)
        return -1;
    for (int i = q->labels; i >= 0; i--) {
        if (q->label_at[i] == from)
            return i;
    }
    return -1;
}

static struct query_name_text get_label(const struct question *q, unsigned i)
{
    struct query_name_text t;

    t.text = question_label(q, i, &t.len);
    return t;
}

static bool label_equals(struct query_name_text t, const char *what)
{
    return t.len == strlen(what) && memcmp(t.text, what, t.len) == 0;
}

/* 8 or 32 hexadecimal digits. */
static enum query_name_kind read_hex(struct query_name *qn, struct query_name_text t)
{
    size_t bytes = t.len / HEX_PER_BYTE;

    if (t.len % HEX_PER_BYTE || (bytes != sizeof(struct in_addr) && bytes != sizeof(qn->addr)))
        return QUERY_NAME_INVALID;
    for (size_t i = 0; i < bytes; i++) {
        int high = ascii_lower_hex_value(t.text[2 * i]),
            low = ascii_lower_hex_value(t.text[2 * i + 1]);

        if (high < 0 || low < 0)
            return QUERY_NAME_INVALID;
        qn->addr.s6_addr[i] = (uint8_t)(high << 4 | low);
    }
    qn->family = bytes == sizeof(qn->addr) ? AF_INET6 : AF_INET;
    return QUERY_NAME_ADDRESS;
}

static enum query_name_kind read_service(struct query_name *qn, const struct question *q,
                                         int before)
{
    struct query_name_text first = get_label(q, 0), second = get_label(q, 1);

    if (before == 2) {
        qn->name = first;
        return QUERY_NAME_SERVICE;
    }
    if (before != 3)
        return QUERY_NAME_INVALID;
    qn->name = second;
    qn->tag = first;
    if (first.len > 1 && second.len > 1 && first.text[0] == '_' && second.text[0] == '_') {
        qn->name = (struct query_name_text){first.text + 1, first.len - 1};
        qn->tag = (struct query_name_text){second.text + 1, second.len - 1};
        qn->tag_or_port = true;
        if (label_equals(qn->tag, "tcp") || label_equals(qn->tag, "udp"))
            qn->tag.len = 0;
    }
    return QUERY_NAME_SERVICE;
}

static bool is_directory(struct query_name_text t)
{
    return label_equals(t, "service") || label_equals(t, "node") || label_equals(t, "addr") ||
           label_equals(t, "query") || label_equals(t, "mesh");
}

/* Parses a name whose first `before` labels end in CLUSTER, CLUSTER.dc or CLUSTER.peer. */
static enum query_name_kind read_remote(struct query_name *qn, const struct question *q, int before)
{
    struct query_name_text last = get_label(q, (unsigned)before - 1);

    if (label_equals(last, "dc") || label_equals(last, "peer")) {
        if (--before == 0)
            return QUERY_NAME_DIRECTORY;
        last = get_label(q, (unsigned)before - 1);
    }
    qn->cluster = last;
    before--;
    if (before > 0 && !label_equals(get_label(q, (unsigned)before - 1), "service"))
        return QUERY_NAME_INVALID;
    return before <= 1 ? QUERY_NAME_CLUSTER : read_service(qn, q, before);
}

/* `before` is the number of labels that precede the domain. */
static enum query_name_kind read_in_domain(struct query_name *qn, const struct question *q,
                                           int before, const char *datacenter)
{
    if (before == 0)
        return QUERY_NAME_ZONE;
    if (datacenter && !is_directory(get_label(q, (unsigned)before - 1)) &&
        label_equals(get_label(q, (unsigned)before - 1), datacenter) && --before == 0)
        return QUERY_NAME_DIRECTORY;
    struct query_name_text directory = get_label(q, (unsigned)before - 1);
    bool node = label_equals(directory, "node"), addr = label_equals(directory, "addr"),
         query = label_equals(directory, "query");

    if (!is_directory(directory) && !label_equals(directory, "ns"))
        return read_remote(qn, q, before);

    if (before == 1)
        return is_directory(directory) ? QUERY_NAME_DIRECTORY : QUERY_NAME_SERVER;
    if (label_equals(directory, "service"))
        return read_service(qn, q, before);
    if (label_equals(directory, "mesh") && before == 2) {
        qn->name = get_label(q, 0);
        return QUERY_NAME_MESH;
    }
    if (!node && !query && (!addr || before != 2))
        return QUERY_NAME_INVALID;
    qn->name = get_label(q, 0);
    if (addr)
        return read_hex(qn, qn->name);
    /* All labels before "node" or "query". */
    qn->name.len = (size_t)(q->label_at[before - 1] - q->label_at[0] - 1);
    return node ? QUERY_NAME_NODE : QUERY_NAME_QUERY;
}

size_t query_name_dotted(char *ret, size_t capacity, struct query_name_text name)
{
    size_t dot = 0; /* the first label's length is the byte before name.text */

    if (name.len > capacity)
        return 0;
    memcpy(ret, name.text, name.len);
    for (dot = (uint8_t)name.text[-1]; dot < name.len; dot += 1 + (size_t)(uint8_t)name.text[dot])
        ret[dot] = '.';
    return name.len;
}

static bool read_octet(struct query_name_text t, uint8_t *ret)
{
    uint64_t value;

    if ((t.len > 1 && t.text[0] == '0') ||
        !ascii_read_number(bytes_of(t.text, t.len), UINT8_MAX, &value))
        return false;
    *ret = (uint8_t)value;
    return true;
}

/* Reads the first `n` octets of an address, whose labels are in reverse order. */
static bool read_reverse_4(struct query_name *qn, const struct question *q, unsigned n)
{
    qn->family = AF_INET;
    qn->bits = 8 * n;
    for (unsigned i = 0; i < n; i++) {
        if (!read_octet(get_label(q, n - 1 - i), &qn->addr.s6_addr[i]))
            return false;
    }
    return true;
}

static bool read_reverse_6(struct query_name *qn, const struct question *q, unsigned n)
{
    qn->family = AF_INET6;
    qn->bits = 4 * n;
    for (unsigned i = 0; i < n; i++) {
        struct query_name_text t = get_label(q, n - 1 - i);
        int digit = t.len == 1 ? ascii_lower_hex_value(t.text[0]) : -1;

        if (digit < 0)
            return false;
        qn->addr.s6_addr[i / 2] |= (uint8_t)(i % 2 ? digit : digit << 4);
    }
    return true;
}

/* The reverse zone's apex is unknown. Use the name itself or, for a complete address, its parent. */
static enum query_name_kind classify_reverse(struct query_name *qn, const struct question *q,
                                             bool complete)
{
    qn->domain_at = complete ? q->label_at[1] : 0;
    return complete ? QUERY_NAME_REVERSE : QUERY_NAME_NETWORK;
}

struct query_name query_name_parse(const struct question *q, const struct domain *domains,
                                   unsigned domains_n)
{
    struct query_name qn = {.kind = QUERY_NAME_EXTERNAL};

    for (unsigned i = 0; i < domains_n; i++) {
        int before = labels_before(q, domains[i].name, domains[i].len);

        if (before < 0)
            continue;
        qn.domain = i;
        qn.domain_at = q->label_at[before];
        qn.kind = read_in_domain(&qn, q, before, domains[i].datacenter);
        return qn;
    }
    int v4_labels = labels_before(q, in_addr_arpa, sizeof(in_addr_arpa));
    int v6_labels = labels_before(q, ip6_arpa, sizeof(ip6_arpa));

    if (v4_labels > 0 && v4_labels <= REVERSE_4 && read_reverse_4(&qn, q, (unsigned)v4_labels))
        qn.kind = classify_reverse(&qn, q, v4_labels == REVERSE_4);
    if (v6_labels > 0 && v6_labels <= REVERSE_6 && read_reverse_6(&qn, q, (unsigned)v6_labels))
        qn.kind = classify_reverse(&qn, q, v6_labels == REVERSE_6);
    return qn;
}
