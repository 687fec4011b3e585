using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;

namespace Orleans.Raft.Web.Tests;

/// <summary>Sends requests exactly as they are written.</summary>
public sealed class Api(string address, HttpMessageHandler? handler = null) : IDisposable
{
    private readonly HttpClient _http = new(
        handler ?? new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false });

    public string Address => address;

    /// <param name="request">The method and the path.</param>
    /// <param name="body">A string, which is JSON in a POST; bytes; or a stream.</param>
    public async Task<Answer> SendAsync(string request, object? body = null, params string[] headers)
    {
        using HttpResponseMessage response = await OpenAsync(request, body, headers);
        return new Answer((int)response.StatusCode, await response.Content.ReadAsByteArrayAsync(),
            response.Headers.Concat(response.Content.Headers).ToDictionary(
                header => header.Key, header => string.Join(',', header.Value), StringComparer.OrdinalIgnoreCase));
    }

    public async Task<JsonNode> GetAsync(string path)
    {
        Answer answer = await SendAsync($"GET {path}");
        Assert.True(answer.Status == 200, answer.Text);
        return answer.Json;
    }

    public Task<HttpResponseMessage> OpenAsync(string request, object? body = null, params string[] headers)
    {
        string[] words = request.Split(' ', 2);
        var message = new HttpRequestMessage(new HttpMethod(words[0]), new Uri(
            address + words[1], new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true }))
        {
            Content = body switch
            {
                string text => new ByteArrayContent(Encoding.UTF8.GetBytes(text)),
                byte[] bytes => new ByteArrayContent(bytes),
                Stream stream => new StreamContent(stream),
                _ => body as HttpContent,
            },
        };
        if (body is string && words[0] == "POST")
            message.Content!.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        foreach (string[] header in headers.Select(line => line.Split(": ", 2)))
            Assert.True(message.Headers.TryAddWithoutValidation(header[0], header[1]));
        // xUnit's thread may end with the next await. Wine can then complete that thread's pending read with no bytes.
        return Task.Run(() => _http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead));
    }

    public void Dispose() => _http.Dispose();
}

public sealed record Answer(int Status, byte[] Bytes, Dictionary<string, string> Headers)
{
    public string Text => Encoding.UTF8.GetString(Bytes);

    public JsonNode Json => JsonNode.Parse(Bytes)!;

    public string ETag => Headers["ETag"];

    /// <summary>The status, and a problem's code and outcome.</summary>
    public string Result => Headers.GetValueOrDefault("Content-Type") == "application/problem+json"
        ? $"{Status} {Json["code"]} {Json["outcome"]}"
        : $"{Status}";
}
