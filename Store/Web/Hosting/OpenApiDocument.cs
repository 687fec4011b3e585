using System.Text.Json.Nodes;

namespace Orleans.Raft.Web;

/// <summary>Describes the routes in OpenAPI 3.1.</summary>
/// <remarks>ASP.NET Core's generator needs services of the application, and would mix these routes with its own.
/// </remarks>
internal sealed class OpenApiDocument
{
    private const string Head = "head";
    private const string Json = "application/json";

    private static readonly Parameter RetryAfter =
        new("Retry-After", "With 429 and 503: the seconds to wait before the next attempt.", "integer");

    private readonly OpenApiSchemas _schemas = new();

    public static Route RouteOf(IEnumerable<Route> routes) => new("GET", "/v1/openapi.json", Right.Read,
        "Returns this document.", call => call.AnswerAsync(new OpenApiDocument().Describe(routes)))
    { Answer = Json };

    private static JsonObject Describe(Parameter parameter, string place) => new()
    {
        ["name"] = parameter.Name,
        ["in"] = place,
        ["required"] = place == "path",
        ["description"] = parameter.Description,
        ["schema"] = SchemaOf(parameter),
    };

    private static JsonObject SchemaOf(Parameter parameter) => parameter.Type == "integer"
        ? new JsonObject { ["type"] = parameter.Type, ["format"] = "int64" }
        : new JsonObject { ["type"] = parameter.Type };

    private JsonObject Describe(IEnumerable<Route> routes)
    {
        JsonObject paths = [];
        foreach (Route route in routes)
        {
            JsonNode path = paths[route.Path.Replace("**", "")] ??= new JsonObject();
            string method = route.Method.ToLowerInvariant();
            path[method] = Describe(route, method);
            // Every GET has a HEAD, but only these are of use to a program.
            if (route.IsVersionedRead) path[Head] = Describe(route, Head);
        }
        return new JsonObject
        {
            ["openapi"] = "3.1.0",
            ["info"] = new JsonObject
            {
                ["title"] = "Orleans.Raft",
                ["version"] = "1",
                ["description"] = "Bytes are a member X with text if they are UTF-8, and a member XBase64 otherwise.",
            },
            ["servers"] = new JsonArray(new JsonObject { ["url"] = ".." }),
            ["security"] = new JsonArray(new JsonObject(), new JsonObject { ["token"] = new JsonArray() }),
            ["paths"] = paths,
            ["components"] = new JsonObject
            {
                ["schemas"] = _schemas.Components,
                ["securitySchemes"] =
                    new JsonObject { ["token"] = new JsonObject { ["type"] = "http", ["scheme"] = "bearer" } },
            },
        };
    }

    private JsonObject Describe(Route route, string method)
    {
        Parameter[] inPath = route.Path.Contains('{') ? [new("key", "The key, which may have slashes.")] : [];
        var operation = new JsonObject
        {
            ["operationId"] = method + string.Concat(route.Path.Replace("/v1", "")
                .Split(['/', '-', '.', '{', '}', '*'], StringSplitOptions.RemoveEmptyEntries)
                .Select(word => char.ToUpperInvariant(word[0]) + word[1..])),
            ["summary"] = method == Head ? "Returns the status and the headers of GET." : route.Summary,
            ["tags"] = new JsonArray(route.Right.ToString().ToLowerInvariant()),
            ["parameters"] = new JsonArray([.. inPath.Select(one => Describe(one, "path")),
                .. route.Query.Select(one => Describe(one, "query")),
                .. route.Headers.Select(one => Describe(one, "header"))]),
            ["responses"] = Responses(route, hasContent: method != Head),
        };
        if (route.Body is null) return operation;
        JsonObject body = Content("The request.", route.Body);
        body["required"] = true;
        operation["requestBody"] = body;
        return operation;
    }

    /// <remarks>NSwag writes a range such as 2XX into its code as if it were a number.</remarks>
    private JsonObject Responses(Route route, bool hasContent)
    {
        var responses = new JsonObject
        {
            [route.Answer is null ? "204" : "200"] =
                Content("Success.", hasContent ? route.Answer : null, route.AnswerHeaders),
        };
        if (route.MayContinue) responses["202"] = Content("The work continues.", route.Answer);
        if (route.IsVersionedRead)
            responses["304"] = Content("`If-None-Match` names the stored version.", null, route.AnswerHeaders);
        responses["default"] = Content(
            "A failure. `outcome` is `not-written` or `unknown`.", hasContent ? typeof(Problem) : null, RetryAfter);
        return responses;
    }

    private JsonObject Content(string description, object? content, params Parameter[] headers)
    {
        var described = new JsonObject { ["description"] = description };
        if (headers.Length > 0)
            described["headers"] = new JsonObject(headers.Select(one => KeyValuePair.Create(one.Name,
                (JsonNode?)new JsonObject { ["description"] = one.Description, ["schema"] = SchemaOf(one) })));
        if (content is null) return described;
        (string media, JsonObject schema) = content switch
        {
            Type type => (type == typeof(Problem) ? "application/problem+json" : Json, _schemas.Of(type)),
            Json => (Json, []),
            "text/plain" => ("text/plain", new JsonObject { ["type"] = "string" }),
            _ => ((string)content, new JsonObject { ["type"] = "string", ["format"] = "binary" }),
        };
        described["content"] = new JsonObject { [media] = new JsonObject { ["schema"] = schema } };
        return described;
    }
}
