using HaAgent.Core.Node;
using HaAgent.Model.Events;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Events;

/// <summary>
/// Reports when problems begin and end. A momentary problem causes no event, and one that comes and goes causes one
/// pair of events. Each event has the time of the change, although it is recorded later.
/// </summary>
internal sealed class ProblemReporter(IEventSink sink, LocalEventWriter writer)
{
    private static readonly TimeSpan MinDuration = TimeSpan.FromSeconds(1);

    /// <summary>A problem that returns within this time has not ended.</summary>
    private static readonly TimeSpan MinAbsence = TimeSpan.FromSeconds(15);

    /// <summary>The problems that have not ended, by their ID, their member, and their cause without numbers.</summary>
    private readonly OrderedDictionary<(string, string?, string), Occurrence> _open = [];
    private List<Occurrence> _current = [];

    public void Update(NodeView view, IEnumerable<Finding> faults)
    {
        // The problems of the previous iteration have been published until now.
        var previous = _current;
        _current = [.. faults.Select(fault => Open(fault, view.At))];
        foreach (var occurrence in previous.Concat(_current))
        {
            occurrence.Until = view.At;
            if (!occurrence.IsReported && view.At >= occurrence.Since + MinDuration)
            {
                occurrence.IsReported = true;
                Record(view, EventKinds.Problem, occurrence.Finding.Describe(), occurrence.Finding, occurrence.Since);
            }
        }

        foreach (var (key, ended) in _open.Where(pair => view.At >= pair.Value.Until + MinAbsence).ToList())
        {
            _open.Remove(key);

            // A receiver may track problems by their ID and member, so a changed cause does not end one.
            var continues = _open.Values.Any(open => open.IsReported && open.Finding.Key == ended.Finding.Key);
            if (ended.IsReported && !continues)
            {
                var outcome = view.Settings.SilencedFindings.Contains(ended.Finding.Id) ? "silenced" : "resolved";
                Record(
                    view,
                    EventKinds.ProblemResolved,
                    $"{outcome}: {ended.Finding.Cause}",
                    ended.Finding,
                    ended.Until
                );
            }
        }
    }

    private Occurrence Open(Finding fault, Instant now)
    {
        var key = (fault.Id, fault.Member, LocalEventWriter.RemoveNumbers(fault.Cause));
        _open.TryAdd(key, new Occurrence(fault, now));
        _open[key].Finding = fault;
        return _open[key];
    }

    private void Record(NodeView view, string kind, string message, Finding finding, Instant at) =>
        sink.Record(
            writer.Create(view, kind, $"{message} [{finding.Id}]") with
            {
                Time = view.Utc - (view.At - at),
                Member = finding.Member ?? view.Self.Value,
                Warning = kind == EventKinds.Problem,
                Finding = finding,
            }
        );

    private sealed class Occurrence(Finding finding, Instant since)
    {
        public Finding Finding { get; set; } = finding;
        public Instant Since { get; } = since;
        public Instant Until { get; set; }
        public bool IsReported { get; set; }
    }
}
