/* The registry of functions: schemas and the OpenAPI document. */
#include "addons/bus/rpc/function_book.h"

#include "test.h"

#include <stdlib.h>
#include <string.h>

static const char told[] =
    "{\"service\": \"shop\", \"functions\": ["
    "{\"name\": \"shop.price\", \"version\": \"1.2.0\", \"about\": \"what it costs\", \"input\": {\"$ref\": \"#/$defs/n\", \"$defs\": {\"n\": {\"type\": \"integer\"}}},"
    " \"output\": {\"minimum\": 0}, \"pure\": true, \"idempotent\": false},"
    "{\"name\": \"shop.sell\", \"version\": \"1.0.0\", \"about\": \"\", \"pure\": false, \"idempotent\": true}]}";

static void declared_functions_are_found_with_their_schemas(void **state)
{
    (void)state;
    struct function_book book = {0};
    const char *service = NULL;
    struct buf why = {0};
    json_t *one = json_integer(-1), *text = json_string("a");

    assert_true(function_book_read(&book, bytes_str(told), &service));
    assert_string_equal(service, "shop");
    struct known_function *price = function_book_find(&book, bytes_str("shop.price"));

    assert_true(price->spec.pure);
    assert_true(function_check_input(price, one, &why));
    assert_false(function_check_output(price, one, &why));
    assert_string_equal(buf_cstr(&why), "-1 does not fit \"minimum\": 0");
    assert_false(function_check_input(price, text, &why));
    assert_true(
        function_check_input(function_book_find(&book, bytes_str("shop.sell")), text, &why));
    assert_null(function_book_find(&book, bytes_str("shop")));
    assert_false(function_book_read(&book, bytes_str("{}"), &service));
    json_decref(one);
    json_decref(text);
    function_book_deinit(&book);
    buf_deinit(&why);
}

static void openapi_document_has_a_path_per_function(void **state)
{
    (void)state;
    struct function_book book = {0};
    const char *service;

    assert_true(function_book_read(&book, bytes_str(told), &service));
    json_t *document = function_book_openapi(&book);
    const json_t *post =
        json_object_get(json_object_get(json_object_get(document, "paths"), "/shop.price"), "post");
    const json_t *schema = json_object_get(
        json_object_get(json_object_get(json_object_get(post, "requestBody"), "content"),
                        "application/json"),
        "schema");

    assert_string_equal(json_string_value(json_object_get(post, "summary")), "what it costs");
    /* Its reference is to itself, wherever the schema stands. */
    assert_string_equal(json_string_value(json_object_get(schema, "$id")),
                        "urn:kith:shop.price:1.2.0:input");
    assert_int_equal(json_object_size(json_object_get(document, "paths")), 2);
    json_decref(document);
    function_book_deinit(&book);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(declared_functions_are_found_with_their_schemas),
        cmocka_unit_test(openapi_document_has_a_path_per_function),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
