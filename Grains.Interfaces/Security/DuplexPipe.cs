using System.IO.Pipelines;

namespace Orleans.Raft.Grains.Interfaces;

internal sealed record DuplexPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;
