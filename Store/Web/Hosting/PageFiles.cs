using System.Reflection;

namespace Orleans.Raft.Web;

/// <summary>Serves the files of the dashboard, which hold no data.</summary>
internal static class PageFiles
{
    private const string Index = "index.html";

    /// <summary>The browser loads nothing from elsewhere, and refuses any text that a script would insert as markup.
    /// </summary>
    private const string Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
        + "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'; trusted-types 'none'";

    private static readonly Assembly Own = typeof(PageFiles).Assembly;

    public static IEnumerable<Route> RoutesOf(Gate gate) =>
    [
        new("GET", "/", Right.None, "The dashboard.", ServeIndexAsync),
        new("GET", "/sign-in", Right.Read, "Lets the application ask a browser to sign in.",
            call => Redirect(call, "./"))
        {
            IsHarmless = true,
        },
        new("POST", "/sign-out", Right.Read, "Ends the session in the application.",
            call => gate.SignOutAsync(call.Context)),
        .. Own.GetManifestResourceNames().Where(name => name != Index).Select(
            name => new Route("GET", $"/page/{name}", Right.None, "A file of the dashboard.",
                call => ServeAsync(call, name))),
    ];

    private static Task Redirect(Call call, string relative)
    {
        call.Response.Redirect(relative);
        return Task.CompletedTask;
    }

    /// <remarks>The dashboard's addresses are relative, so its own must end with a slash.</remarks>
    private static Task ServeIndexAsync(Call call) =>
        (call.Request.PathBase + call.Request.Path).ToUriComponent().Split('/')[^1] is [_, ..] last
            ? Redirect(call, $"./{last}/")
            : ServeAsync(call, Index);

    private static async Task ServeAsync(Call call, string name)
    {
        call.Response.Headers.ContentSecurityPolicy = Policy;
        call.Response.Headers["Referrer-Policy"] = "same-origin";
        call.Response.ContentType = Path.GetExtension(name) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".svg" => "image/svg+xml",
            _ => "text/javascript; charset=utf-8",
        };
        await using Stream file = Own.GetManifestResourceStream(name)!;
        call.Response.ContentLength = file.Length;
        await file.CopyToAsync(call.Response.Body, call.Token);
    }
}
