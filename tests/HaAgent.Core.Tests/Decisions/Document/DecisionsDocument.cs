using System.Text;
using HaAgent.Core.Loop;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Tests.Decisions.Examples;

namespace HaAgent.Core.Tests.Decisions.Document;

/// <summary>docs/decisions.md: all rules, for whoever has the id of one from a log line.</summary>
internal sealed class DecisionsDocument(RuleSource source, IEnumerable<Example> examples)
{
    private const string Head = """
        # Decisions

        <!-- Written by ./build.sh decisions from the rules and from the examples of their tests. Do not edit. -->

        Each log line about a decision ends with the id of the rule that made it, `(rule F60)`, and the REST status shows it as
        `haagent.rule`. Search for it here. A rule says in which situations it decides, what the node then does, and what it says.

        The tables are read in the order in which they stand here, each from the top, and the first rule that has an answer decides.
        A table in which none has passes the question on to the next. Names and values in what a node says are those of an example: node
        `a` leads, `b` and `c` follow.


        """;

    private static readonly Dictionary<Type, string> Does = new()
    {
        [typeof(Decision.Wait)] = "Waits until something changes",
        [typeof(Decision.RenewLease)] = "Renews the lease on the leader key",
        [typeof(Decision.RaceForLease)] = "Takes the leader key, if nobody holds it",
        [typeof(Decision.TakeLease)] = "Puts the first leader key",
        [typeof(Decision.ReleaseLease)] = "Gives the leader key away",
        [typeof(Decision.ReclaimLease)] = "Overwrites the leader key with this node's name",
        [typeof(Decision.AskPeers)] = "Asks other members where they are",
        [typeof(Decision.AskConsent)] = "Asks every member whether this primary may go on without the store",
        [typeof(Decision.Fence)] = "Fences: ends writing here, whatever it costs",
        [typeof(Decision.BeginScheduledSwitchover)] =
            "Takes the time out of the request in the store, so that it begins",
        [typeof(Decision.NameCandidate)] = "Writes a candidate into the switchover request",
        [typeof(Decision.EndSchedule)] = "Begins the scheduled restart, or forgets it",
        [typeof(JobSpec.StopForRestart)] = "Stops PostgreSQL in order to start it again",
        [typeof(Decision.ReserveTimeline)] = "Tells the store which number the next timeline will have",
        [typeof(Decision.CancelJob)] = "Ends the running job",
        [typeof(Decision.AnswerPermit)] = "Answers the job that asks whether it may change the data directory",
        [typeof(Decision.CreateInitialize)] = "Claims the right to bootstrap the cluster",
        [typeof(Decision.WriteInitialize)] = "Writes the system identifier into the store",
        [typeof(Decision.DeleteInitialize)] = "Gives back the right to bootstrap the cluster",
        [typeof(Decision.WriteConfig)] = "Writes the dynamic configuration into the store",
        [typeof(Decision.ClearFailover)] = "Clears the switchover or failover request",
        [typeof(Decision.Admit)] = "Does what the operator asked for",
        [typeof(Decision.Refuse)] = "Refuses what the operator asked for",
        [typeof(Decision.Exit)] = "Ends the agent",
        [typeof(JobSpec.Bootstrap)] = "Makes a new cluster: initdb, first start, users",
        [typeof(JobSpec.BaseBackup)] = "Copies another server, and starts as its replica",
        [typeof(JobSpec.StartPrimary)] = "Starts PostgreSQL as primary",
        [typeof(JobSpec.StartReplica)] = "Starts PostgreSQL as a replica",
        [typeof(JobSpec.PrePromote)] = "Asks the operator's `pre_promote` script",
        [typeof(JobSpec.ReceiveRest)] = "Receives what the former remote primary has written last",
        [typeof(JobSpec.Promote)] = "Promotes PostgreSQL",
        [typeof(JobSpec.StopForHandOver)] = "Stops PostgreSQL in order, for another to take over",
        [typeof(JobSpec.StopForDemotion)] = "Stops PostgreSQL in order, and starts it again as a standby",
        [typeof(JobSpec.Stop)] = "Stops PostgreSQL",
        [typeof(JobSpec.Compare)] = "Finds out whether the local history has left the leader's",
        [typeof(JobSpec.Rewind)] = "Runs pg_rewind",
        [typeof(JobSpec.CopySlots)] = "Stops PostgreSQL, and copies logical replication slots from the leader",
        [typeof(JobSpec.Discard)] = "Removes the data directory, or moves it aside",
    };

    private const int Width = 125;

    private readonly ILookup<string, Example> _examples = examples.ToLookup(example => example.Rule);

    public string Render()
    {
        var text = new StringBuilder(Head);
        foreach (var table in Decider.Tables)
        {
            text.AppendLine($"## {table.Name}").AppendLine();
            var files = table.Rules.Select(rule => source.Rules[rule.Id].Path).Distinct();
            Line(
                    text,
                    $"{source.Summary(TypeOf(table))} Read {table.ReadWhen}. Source: {string.Join(", ", files.Select(Link))}."
                )
                .AppendLine();
            foreach (var rule in table.Rules)
            {
                Write(text, table, rule);
            }
        }

        return text.ToString().TrimEnd().ReplaceLineEndings("\n") + "\n";
    }

    /// <summary>A table is called like the type that has its rules; what is behind a comma tells two of one type apart.</summary>
    private static string TypeOf(RuleTable table) =>
        string.Concat(table.Name.Split(',')[0].Split(' ').Select(word => char.ToUpperInvariant(word[0]) + word[1..]));

    private void Write(StringBuilder text, RuleTable table, Rule rule)
    {
        text.AppendLine($"### {rule.Id}{(IsFirst(table, rule) ? "" : $" in {table.Name}")}").AppendLine();
        foreach (var example in _examples[$"{table.Name} {rule.Id}"])
        {
            var decision = Decider.Decide(example.View).Decision;
            var says = ReasonText.Render(example.View.Self, decision.Reason, paused: false);
            Line(text, $"- {example.Situation}. **{Does[example.Does]}.** “{says}” ({decision.Reason.Id})");
        }

        text.AppendLine();
        if (source.Rules[rule.Id].Comment is { Length: > 0 } why)
        {
            Line(text, why).AppendLine();
        }
    }

    private static string Link(string path) => $"[{Path.GetFileName(path)}](../src/HaAgent.Core/{path})";

    private static bool IsFirst(RuleTable table, Rule rule) =>
        Decider.Tables.First(other => other.Rules.Contains(rule)) == table;

    /// <summary>One paragraph or one item of a list, in lines that can be read in a terminal.</summary>
    private static StringBuilder Line(StringBuilder text, string line)
    {
        var indent = line.StartsWith("- ", StringComparison.Ordinal) ? "  " : "";
        var column = 0;
        foreach (var word in line.Split(' '))
        {
            // A line that begins with one of these would be a quotation, a heading or an item.
            if (column > 0 && column + 1 + word.Length > Width && word[0] is not ('>' or '#' or '+' or '-' or '*'))
            {
                text.AppendLine().Append(indent);
                column = indent.Length;
            }
            else if (column > 0)
            {
                text.Append(' ');
                column++;
            }

            text.Append(word);
            column += word.Length;
        }

        return text.AppendLine();
    }
}
