/* The parsers of user-written files. None may crash, leak or hang. Each must either succeed or report an error, and
 * accepted input must fit into a record. */
#include "addons/bus/rule_file/rule_file.h"
#include "formats/spec/alert_file.h"
#include "formats/spec/batch_file.h"
#include "formats/spec/config.h"
#include "formats/spec/encoding.h"
#include "formats/spec/heal_file.h"
#include "formats/spec/residency_file.h"
#include "formats/spec/scenario.h"
#include "formats/spec/service_file.h"
#include "formats/spec/service_write.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_services(struct bytes text)
{
    struct arena mem = {0};
    struct spec_errors errors;
    struct service_file file;
    struct buf out = {0};

    spec_errors_init(&errors, "fuzz", text, &mem);
    int result = service_file_read(&file, text, &mem, &errors);

    assert(result == (errors.count ? SPEC_BAD : 0));
    for (uint32_t i = 0; !result && i < file.count; i++) {
        struct service_spec again;
        struct wire_error why;

        buf_reset(&out);
        service_spec_encode(&out, &file.specs[i]);
        assert(service_spec_decode(&again, buf_bytes(&out), &mem, &why) == 0);
    }
    spec_errors_print(&errors, &out);
    buf_deinit(&out);
    arena_deinit(&mem);
}

static void read_alerts(struct bytes text)
{
    struct arena mem = {0};
    struct spec_errors errors;
    struct put_alert_rules put = {}, again;
    struct wire_error why;
    struct buf out = {0};

    spec_errors_init(&errors, "fuzz", text, &mem);
    int result = alert_file_read(&put.rules, text, &mem, &errors);

    assert(result == (errors.count ? SPEC_BAD : 0));
    if (!result) {
        put_alert_rules_encode(&out, &put);
        assert(put_alert_rules_decode(&again, buf_bytes(&out), &mem, &why) == 0);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

static void read_batch(struct bytes text)
{
    struct arena mem = {0};
    struct spec_errors errors;
    struct batch_file file;
    struct wire_error why;

    spec_errors_init(&errors, "fuzz", text, &mem);
    int result = batch_file_read(&file, text, &mem, &errors);

    assert(result == (errors.count ? SPEC_BAD : 0));
    assert(result || wire_check(&submit_batch_struct, &file.batch, &why) == 0);
    arena_deinit(&mem);
}

static void read_others(struct bytes text)
{
    struct arena mem = {0};
    struct spec_errors errors;
    struct config config;
    struct scenario scenario;
    struct heal_flows flows;
    struct put_residency residency;
    const struct rule_spec *rules;
    size_t rules_n;

    spec_errors_init(&errors, "fuzz", text, &mem);
    int result = config_read(&config, text, &mem, &errors);

    assert(result == (errors.count ? SPEC_BAD : 0));
    spec_errors_init(&errors, "fuzz", text, &mem);
    result = scenario_read(&scenario, text, &mem, &errors);
    assert(result == (errors.count ? SPEC_BAD : 0));
    spec_errors_init(&errors, "fuzz", text, &mem);
    result = heal_file_read(&flows, text, &mem, &errors);
    assert(result == (errors.count ? SPEC_BAD : 0));
    spec_errors_init(&errors, "fuzz", text, &mem);
    result = residency_file_read(&residency, text, &mem, &errors);
    assert(result == (errors.count ? SPEC_BAD : 0));
    spec_errors_init(&errors, "fuzz", text, &mem);
    result = rule_file_read(&rules, &rules_n, text, &mem, &errors);
    assert(result == (errors.count ? SPEC_BAD : 0));
    arena_deinit(&mem);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf plain = {0};

    buf_append(&plain, data, size);
    encoding_to_utf8(&plain);
    read_services(buf_bytes(&plain));
    buf_deinit(&plain);
    read_alerts(bytes_of(data, size));
    read_batch(bytes_of(data, size));
    read_others(bytes_of(data, size));
    return 0;
}
