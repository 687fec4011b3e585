using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The clients that wait for room in a leader's full queue, in the order of their first refusal. Room that becomes free
/// is kept for them. Otherwise the clients that were just answered would always take it. Used only within the replica's
/// turn.
/// </summary>
internal sealed class WaitingLine(Replica replica)
{
    private const int MaxPlaces = 4096;

    /// <summary>How long a question is held, and how long a place is kept without one.</summary>
    private static readonly TimeSpan Timeout = LongPoll.MaxWait;

    private readonly List<Place> _places = [];

    public bool IsEmpty => _places.Count == 0;

    /// <summary>Returns false if a batch must wait for room. It is then answered, and its client has a place.</summary>
    public bool TryAdmit(RequestInput write, long roomBytes)
    {
        // Small batches, of 4 KiB by default, always pass: they release locks and renew them, and cost no more than a question.
        if ((IsEmpty && roomBytes > 0) || write.Request.Batch.Length <= replica.Options.MaxInFlightBytes / 2048) return true;
        var commands = new CommandBatchReader(write.Request.Batch.Span);
        // A client without a session only opens one.
        if (!commands.MoveNext() || commands.Session.IsNone) return true;
        Place? place = replica.Faults.Has(FaultPoint.RoomGoesToFirstComer) ? null
            : Take(commands.Session, write.Request.Batch.Length, ref roomBytes);
        if (roomBytes > 0 || place is { IsKept: true }) return _places.Remove(place!);
        replica.Host.Counters.Add(StoreCount.BusyRequests, 1);
        replica.Answer(write, place is null ? GroupReply.Of(GroupReplyStatus.Busy) : RoomRequest.Full);
        return false;
    }

    public void Ask(RequestInput question, RoomRequest asked, long roomBytes)
    {
        if (IsEmpty && roomBytes > 0) Answer(question, RoomStatus.Free);
        else Take(asked.Session, asked.Bytes, ref roomBytes).Question = question;
    }

    /// <summary>Calls the first clients for which there is room, and forgets those that have left.</summary>
    public void Serve(long roomBytes)
    {
        if (IsEmpty) return;
        TimeSpan now = replica.Now;
        _places.RemoveAll(place => place.Question is null && now - place.Since >= Timeout);
        if (_places is [var first, ..] && now - first.EnteredAt >= Timeout) replica.Host.Counters.Add(StoreCount.LongWaits, 1);
        foreach (Place place in _places)
        {
            if (roomBytes > 0 || now - place.Since >= Timeout) End(place, roomBytes > 0 ? RoomStatus.Kept : RoomStatus.Full);
            roomBytes -= place.Bytes;
        }
    }

    public void Abandon()
    {
        foreach (Place place in _places)
            if (place.Question is { } question) replica.SendElsewhere(question);
        _places.Clear();
    }

    /// <summary>Finds a client's place, or gives it the last one.</summary>
    /// <param name="roomBytes">Is lowered by what the clients before it need.</param>
    private Place Take(SessionId session, int bytes, ref long roomBytes)
    {
        int index = 0;
        for (; index < _places.Count && _places[index].Session != session; index++) roomBytes -= _places[index].Bytes;
        // In a line that is too long, the last clients share a place.
        if (index == MaxPlaces) index--;
        else if (index == _places.Count) _places.Add(new Place { EnteredAt = replica.Now });
        Place place = _places[index];
        End(place, RoomStatus.Full);
        (place.Session, place.Bytes, place.Since) = (session, bytes, replica.Now);
        return place;
    }

    private void End(Place place, RoomStatus status)
    {
        if (place.Question is not { } question) return;
        (place.Question, place.Since, place.IsKept) = (null, replica.Now, status == RoomStatus.Kept);
        Answer(question, status);
    }

    private void Answer(RequestInput question, RoomStatus status) =>
        replica.Answer(question, new GroupReply(GroupReplyStatus.Answered, (byte[])[(byte)status], replica.Host.Name));

    private sealed class Place
    {
        public required TimeSpan EnteredAt { get; init; }

        public SessionId Session { get; set; }

        /// <summary>The size of the client's next batch.</summary>
        public int Bytes { get; set; }

        /// <summary>When the client last asked, or was answered.</summary>
        public TimeSpan Since { get; set; }

        /// <summary>Whether the client was told to send. Its batch is admitted even if the window has shrunk since.</summary>
        public bool IsKept { get; set; }

        public RequestInput? Question { get; set; }
    }
}
