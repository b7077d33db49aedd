using System.Collections.Immutable;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Events;

/// <summary>Holds the content of this member's <see cref="MemberNotes"/>. Thread-safe.</summary>
internal sealed class EventNotebook(TimeProvider clock)
{
    private const int MaxRequests = 32;

    /// <summary>How long after a release an exiting agent waits for the next leader to read the notes.</summary>
    private static readonly TimeSpan SuccessorTimeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private ImmutableArray<NotedRequest> _requests = [];
    private volatile ServerStop? _stop;
    private volatile ServerStop? _servedStop;

    public void NoteStop(ServerStop? stop) => _stop = stop;

    /// <summary>
    /// Keeps only the newest request for each subject, so that repeated requests do not displace others.
    /// </summary>
    public void NoteRequest(string subject, RequestOrigin origin)
    {
        var noted = new NotedRequest(subject, Instant.Now(clock), origin);
        ImmutableInterlocked.Update(ref _requests, requests =>
            [.. requests.Where(request => request.Subject != subject).TakeLast(MaxRequests - 1), noted]
        );
    }

    public MemberNotes Read() => new(Instant.Now(clock), clock.GetUtcNow(), _requests, _stop);

    /// <summary>Returns the notes for another member.</summary>
    public MemberNotes Serve()
    {
        var notes = Read();
        _servedStop = notes.Stop;
        return notes;
    }

    /// <summary>
    /// Waits briefly if the lock has just been released and the next leader has not read the notes yet.
    /// </summary>
    public async Task WaitForSuccessorAsync()
    {
        var isServed = false;
        while (!isServed && _stop is { IsReleased: true } stop && Instant.Now(clock) < stop.FencedAt + SuccessorTimeout)
        {
            // Wait once more after the new leader has requested the notes, so that the response is sent.
            isServed = _servedStop == stop;
            await Task.Delay(PollInterval, clock);
        }
    }
}
