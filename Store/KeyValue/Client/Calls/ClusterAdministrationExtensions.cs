namespace Orleans.Raft.KeyValue;

/// <summary>
/// Runs a request to completion by repeatedly calling <see cref="IClusterAdministration.AdministerAsync"/>.
/// </summary>
public static class ClusterAdministrationExtensions
{
    private static readonly TimeSpan FollowInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Repeats a request until it is done, and reports its progress. Cancelling stops the waiting but not the change;
    /// calling again resumes the waiting.
    /// </summary>
    /// <param name="progress">Called with each new description of the progress.</param>
    /// <exception cref="AdministrationRefusedException">The cluster refused; the message says why.</exception>
    /// <exception cref="UnavailableException">The controller could not be reached.</exception>
    public static async Task<AdministrationAnswer> CompleteAsync(this IClusterAdministration administration,
        AdministrationRequest request, TimeProvider time, Action<string>? progress = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(administration);
        ArgumentNullException.ThrowIfNull(request);
        ArgumentNullException.ThrowIfNull(time);
        request = request.WithOwnBuffers();
        if (request is ReplaceNodeRequest { Store: null } replace)
        {
            ClusterStatus status = await administration.GetStatusAsync(cancellationToken);
            request = replace with { Store = status.Nodes.FirstOrDefault(node => node.Node == replace.Node)?.Store };
        }
        string? told = null;
        while (true)
        {
            AdministrationAnswer answer = await administration.AdministerAsync(request, cancellationToken);
            switch (answer.Status)
            {
                case AdministrationStatus.Done: return answer;
                case AdministrationStatus.Refused: throw new AdministrationRefusedException(answer.Text);
                case AdministrationStatus.UnderWay when answer.Text != told:
                    told = answer.Text;
                    progress?.Invoke(told);
                    break;
            }
            request = request with { IsRepeat = true };
            await Task.Delay(FollowInterval, time, cancellationToken);
        }
    }
}
