using Microsoft.AspNetCore.Http;

namespace Orleans.Raft.Web.Tests;

/// <summary>Admits every caller, also one that comes through a proxy of another account.</summary>
internal sealed class OpenGate : Gate
{
    protected override bool Identify(HttpContext context, Right right) => false;
}
