using System.Text.Json;

namespace Orleans.Raft.States;

internal enum NodeKind
{
    Null,

    /// <summary>A member that <c>$defaults</c> names as zero or false.</summary>
    Zero,

    /// <summary>The same in a list of 0.4.0, which does not tell zero from null.</summary>
    Default,

    Number,
    Text,

    /// <summary>Any other value that is compared as it is written.</summary>
    Literal,

    Binary,
    List,
    Object,
}

/// <summary>A value of a state's JSON, without the format's wrappers. It shares no code with the serializer's reader.
/// </summary>
internal sealed class TreeNode(NodeKind kind, string text = "")
{
    public static readonly TreeNode Null = new(NodeKind.Null, "null"), Zero = new(NodeKind.Zero, "0"),
        Default = new(NodeKind.Default, "0");

    private TreeNode? _target;

    public NodeKind Kind => kind;

    public string Text => text;

    public string? Type { get; private set; }

    /// <summary>What <c>$exact</c> keeps beside the JSON.</summary>
    public string? Exact { get; private set; }

    /// <summary>The members of an object, or the items of a list, which have empty names.</summary>
    public List<(string Name, TreeNode Value)> Parts => field ??= [];

    /// <summary>The object that a <c>$ref</c> stands for, or else this node.</summary>
    public TreeNode Target => _target ?? this;

    /// <returns>Null unless the bytes are JSON.</returns>
    public static TreeNode? Parse(ReadOnlyMemory<byte> json)
    {
        try
        {
            using var document = JsonDocument.Parse(json, new() { MaxDepth = JsonNet.MaxDepth });
            return new Parser(document.RootElement).Finish();
        }
        catch (Exception failure) when (failure is JsonException or InvalidOperationException)
        {
            // The second comes from text that is no Unicode.
            return null;
        }
    }

    public override string ToString() => kind switch
    {
        NodeKind.Text => $"\"{text}\"",
        NodeKind.List => $"a list of {Parts.Count}",
        NodeKind.Object => "an object",
        _ => text,
    };

    private sealed class Parser(JsonElement root)
    {
        private readonly Dictionary<string, TreeNode> _objects = [];
        private readonly List<TreeNode> _references = [];

        private readonly ILookup<string?, string>? _exact =
            root.ValueKind == JsonValueKind.Object && root.TryGetProperty("$exact", out JsonElement all)
                && all.ValueKind == JsonValueKind.Array
                ? all.EnumerateArray().Where(entry => entry.GetArrayLength() >= 4 && !entry[2].ValueEquals("Same")
                    && !entry[entry.GetArrayLength() - 1].ValueEquals("0.4.0"))
                    .ToLookup(entry => entry[0].GetString(), entry => $"{entry[3]}")
                : null;

        public TreeNode Finish()
        {
            TreeNode tree = Parse(root, "");
            foreach (TreeNode reference in _references) reference._target = _objects.GetValueOrDefault(reference.Text);
            return tree;
        }

        private TreeNode Parse(JsonElement value, string path)
        {
            LargeStack.EnsureRoom();
            TreeNode node = value.ValueKind switch
            {
                JsonValueKind.Null => new(NodeKind.Null, "null"),
                JsonValueKind.Number => new(NodeKind.Number, value.GetRawText()),
                JsonValueKind.String => new(NodeKind.Text, value.GetString()!),
                JsonValueKind.Array => ParseList(value, path),
                JsonValueKind.Object => ParseObject(value, path),
                _ => new(NodeKind.Literal, value.GetRawText()),
            };
            node.Exact ??= _exact?[path].LastOrDefault();
            return node;
        }

        private string Below<T>(string path, T step) => _exact is null ? "" : $"{path}/{step}";

        private TreeNode ParseList(JsonElement items, string path)
        {
            var list = new TreeNode(NodeKind.List);
            foreach (JsonElement item in items.EnumerateArray())
                list.Parts.Add(("", Parse(item, Below(path, list.Parts.Count))));
            return list;
        }

        private TreeNode ParseObject(JsonElement value, string path)
        {
            (TreeNode node, string? id, string? type) = (new(NodeKind.Object), null, null);
            foreach (JsonProperty member in value.EnumerateObject())
            {
                // Only the first of these names are the format's. Later ones are keys of a dictionary.
                bool isFirst = node is { Kind: NodeKind.Object, Parts: [] },
                    isText = member.Value.ValueKind == JsonValueKind.String;
                string name = member.Name;
                if (isFirst && isText && name == "$id" && (id, type) is (null, null)) id = member.Value.GetString();
                else if (isFirst && isText && name == "$type" && type is null) type = member.Value.GetString();
                else if (isFirst && isText && name == "$ref" && (id, type) is (null, null))
                    _references.Add(node = new(NodeKind.Literal, member.Value.GetString()!));
                else if (type == "$binary" && name == "$json") return Parse(member.Value, Below(path, name));
                else if (isFirst && name == "$value" && type is not null && id is null)
                    node = new(type == "$binary" ? NodeKind.Binary : NodeKind.Literal, member.Value.GetRawText());
                else if (isFirst && name is "$values" or "$pairs" && member.Value.ValueKind == JsonValueKind.Array)
                    node = name == "$values" ? ParseList(member.Value, Below(path, name))
                        : InPairs(ParseList(member.Value, Below(path, name)));
                else if (name != "$exact" || member.Value.ValueKind != JsonValueKind.Array)
                    node.Parts.Add((name, Parse(member.Value, Below(path, name))));
            }
            node.Type = type;
            if (id is not null) _objects.TryAdd(id, node);
            return node;
        }

        private static TreeNode InPairs(TreeNode keysAndValues)
        {
            var pairs = new TreeNode(NodeKind.List);
            foreach ((string, TreeNode)[] pair in keysAndValues.Parts.Chunk(2))
            {
                pairs.Parts.Add(("", new(NodeKind.List)));
                pairs.Parts[^1].Value.Parts.AddRange(pair);
            }
            return pairs;
        }
    }
}
