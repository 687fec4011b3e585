using System.Text.Json.Nodes;
using System.Text.Json.Schema;

namespace Orleans.Raft.Web;

/// <summary>Describes the routes in OpenAPI 3.1.</summary>
/// <remarks>ASP.NET Core's generator needs services of the application, and would mix these routes with its own.
/// </remarks>
internal sealed class OpenApiDocument
{
    private readonly JsonObject _schemas = [];

    public static Route RouteOf(IEnumerable<Route> routes) => new("GET", "/v1/openapi.json", Right.Read,
        "Gives this document.", call => call.AnswerAsync(new OpenApiDocument().Describe(routes)))
    { Answer = "application/json" };

    private static JsonObject Describe(Parameter parameter, string place) => new()
    {
        ["name"] = parameter.Name,
        ["in"] = place,
        ["required"] = place == "path",
        ["description"] = parameter.Description,
        ["schema"] = new JsonObject { ["type"] = parameter.Type },
    };

    private static string NameOf(Type type) =>
        type.Name.Split('`')[0] + string.Concat(type.GenericTypeArguments.Select(NameOf));

    private JsonObject Describe(IEnumerable<Route> routes)
    {
        JsonObject paths = [];
        foreach (Route route in routes)
            (paths[route.Path.Replace("**", "")] ??= new JsonObject())[route.Method.ToLowerInvariant()] =
                Describe(route);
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
                ["schemas"] = _schemas,
                ["securitySchemes"] =
                    new JsonObject { ["token"] = new JsonObject { ["type"] = "http", ["scheme"] = "bearer" } },
            },
        };
    }

    private JsonObject Describe(Route route)
    {
        Parameter[] inPath = route.Path.Contains('{') ? [new("key", "The key, which may have slashes.")] : [];
        var operation = new JsonObject
        {
            ["operationId"] = route.Method.ToLowerInvariant() + string.Concat(route.Path.Replace("/v1", "")
                .Split(['/', '-', '.', '{', '}', '*'], StringSplitOptions.RemoveEmptyEntries)
                .Select(word => char.ToUpperInvariant(word[0]) + word[1..])),
            ["summary"] = route.Summary,
            ["tags"] = new JsonArray(route.Right.ToString().ToLowerInvariant()),
            ["parameters"] = new JsonArray([.. inPath.Select(one => Describe(one, "path")),
                .. route.Query.Select(one => Describe(one, "query")),
                .. route.Headers.Select(one => Describe(one, "header"))]),
            ["responses"] = new JsonObject
            {
                [route.Answer is null ? "204" : "2XX"] = Content("Success.", route.Answer),
                ["default"] = Content("A failure. `outcome` is `not-written` or `unknown`.", typeof(Problem)),
            },
        };
        if (route.Body is not null) operation["requestBody"] = Content("The request.", route.Body);
        return operation;
    }

    private JsonObject Content(string description, object? content)
    {
        var described = new JsonObject { ["description"] = description };
        if (content is string media) described["content"] = new JsonObject { [media] = new JsonObject() };
        if (content is Type type)
        {
            described["content"] = new JsonObject
            {
                [type == typeof(Problem) ? "application/problem+json" : "application/json"] =
                    new JsonObject { ["schema"] = new JsonObject { ["$ref"] = AddSchema(type) } },
            };
        }
        return described;
    }

    private string AddSchema(Type type)
    {
        string place = $"#/components/schemas/{NameOf(type)}";
        _schemas[NameOf(type)] ??= JsonNode.Parse(Wire.Json.GetJsonSchemaAsNode(type, new JsonSchemaExporterOptions
        {
            TreatNullObliviousAsNonNullable = true,
        }).ToJsonString().Replace("\"$ref\":\"#", $"\"$ref\":\"{place}"));
        return place;
    }
}
