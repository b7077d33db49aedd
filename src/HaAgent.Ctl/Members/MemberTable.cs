using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Ctl.Output;

namespace HaAgent.Ctl.Members;

/// <summary>Renders the member table and its footer in the format of <c>patronictl list</c>.</summary>
internal sealed class MemberTable
{
    private const int DefaultPort = 5432;
    private const int LongestReason = 50;
    private const double BytesPerMebibyte = 1024 * 1024;

    private readonly ClusterState _cluster;
    private readonly ClusterConfig _config;
    private readonly OutputFormat _format;
    private readonly string _name;
    private readonly bool _extended;
    private readonly bool _coloured;
    private readonly IReadOnlyList<ListedMember> _members;
    private readonly IReadOnlyList<ListedMember> _addressed;

    private MemberTable(ClusterState cluster, string name, OutputFormat format, bool extended, bool coloured)
    {
        _cluster = cluster;
        _config = ClusterConfig.Of(cluster);
        _name = name;
        _format = format;
        _extended = extended;
        _coloured = coloured;
        _members = [.. cluster.Members.Select(member => ListedMember.From(member, cluster, _config))];
        _addressed = [.. _members.Where(member => member.Host is not null)];
    }

    public static string Render(
        ClusterState cluster,
        string name,
        OutputFormat format = OutputFormat.Pretty,
        bool extended = false,
        bool coloured = false
    )
    {
        var table = new MemberTable(cluster, name, format, extended, coloured);
        return table.Rows() + (format.IsTable() ? table.Footer() : "");
    }

    private string Rows()
    {
        var columns = Columns().ToArray();
        var members = _format == OutputFormat.Topology ? MemberTree.Arrange(_members) : _members;
        var listing = new Listing(
            [.. columns.Select(column => column.Column)],
            [.. members.Select(member => columns.Select(column => column.Cell(member)).ToArray())]
        )
        {
            Title = $" Cluster: {_name} ({InitializeText()}) ",
            OmitEmpty = true,
        };
        return listing.Render(_format);
    }

    private string InitializeText() =>
        _cluster.Initialize switch
        {
            null => "uninitialized",
            "" => "initializing",
            { } identifier => identifier,
        };

    private IEnumerable<(Column Column, Func<ListedMember, JsonNode?> Cell)> Columns() =>
        GetStandardColumns().Concat(GetOptionalColumns());

    private IEnumerable<(Column Column, Func<ListedMember, JsonNode?> Cell)> GetStandardColumns()
    {
        if (!_format.IsTable())
        {
            yield return (new Column("Cluster"), _ => _name);
        }

        var timeline = new Column("TL", AlignRight: true);
        var receiveLag = new Column(_format.IsTable() ? "Lag" : "Receive Lag", AlignRight: true);
        var replayLag = new Column(_format.IsTable() ? "Lag" : "Replay Lag", AlignRight: true);
        yield return (new Column("Member"), member => member.Name);
        yield return (new Column("Host"), Host);
        yield return (new Column("Role"), member => RoleText(member.Role));
        yield return (new Column("State", Painted: _coloured ? Colour.OfState : null), member => member.State);
        yield return (timeline, member => member.Timeline.IsKnown ? member.Timeline.Value : "");
        yield return (new Column("Receive LSN", AlignRight: true), member => LsnText(member, member.Received));
        yield return (receiveLag, member => Lag(member, member.Received));
        yield return (new Column("Replay LSN", AlignRight: true), member => LsnText(member, member.Replayed));
        yield return (replayLag, member => Lag(member, member.Replayed));
    }

    private IEnumerable<(Column Column, Func<ListedMember, JsonNode?> Cell)> GetOptionalColumns()
    {
        if (Shown(member => member.PendingRestart))
        {
            yield return (new Column("Pending restart"), member => member.PendingRestart ? "*" : "");
        }

        if (Shown(member => member.PendingRestartReason.Count > 0))
        {
            yield return (new Column("Pending restart reason"), Reasons);
        }

        if (Shown(member => member.ScheduledRestart.Count > 0))
        {
            yield return (new Column("Scheduled restart"), FormatScheduledRestart);
        }

        if (Shown(member => member.Tags.Count > 0))
        {
            yield return (new Column("Tags"), Tags);
        }

        if (!_format.IsTable() && !_cluster.RecreatedSlots.Slots.IsEmpty)
        {
            var names = string.Join(", ", _cluster.RecreatedSlots.Slots.Select(slot => slot.Name));
            yield return (new Column("Recreated slots"), _ => names);
        }

        if (!_format.IsTable() && !_cluster.Unreadable.IsEmpty)
        {
            var keys = string.Join(", ", _cluster.Unreadable.Select(record => record.Key));
            yield return (new Column("Unreadable records"), _ => keys);
        }

        // The table formats show problems in the footer instead, because a column would make the rows too wide.
        if (!_format.IsTable() && _members.Any(member => member.Trouble.Length > 0))
        {
            yield return (new Column("Trouble"), member => member.Trouble);
        }
    }

    private bool Shown(Func<ListedMember, bool> has) => _extended || _addressed.Any(has);

    private bool WithPorts =>
        _addressed.Any(member => member.Port != DefaultPort)
        || _addressed.DistinctBy(member => member.Host).Count() < _addressed.Count;

    private JsonNode Host(ListedMember member)
    {
        if (member.Host is null)
        {
            return "";
        }

        return WithPorts ? string.Create(CultureInfo.InvariantCulture, $"{member.Host}:{member.Port}") : member.Host;
    }

    private static string RoleText(string role) =>
        string.Join(' ', role.Split('_').Select(word => char.ToUpperInvariant(word[0]) + word[1..]));

    private static JsonNode LsnText(ListedMember member, Lsn lsn)
    {
        if (member.IsLeader)
        {
            return "";
        }

        return lsn.IsKnown ? lsn.ToString() : "unknown";
    }

    /// <summary>
    /// Returns the lag behind the leader's last published LSN in MiB, rounded half to even. The cell is empty for the
    /// leader and for an unknown LSN.
    /// </summary>
    private JsonNode Lag(ListedMember member, Lsn lsn)
    {
        if (member.IsLeader || !lsn.IsKnown)
        {
            return "";
        }

        var bytes = Math.Max(0, _cluster.Status.Optime.AheadOf(lsn).Value);
        return (long)Math.Round(bytes / BytesPerMebibyte, MidpointRounding.ToEven);
    }

    private JsonNode Reasons(ListedMember member) => string.Join('\n', member.PendingRestartReason.Select(Reason));

    private string Reason(KeyValuePair<string, JsonNode?> parameter)
    {
        var values = parameter.Value as JsonObject;
        var reason =
            $"{parameter.Key}: {ValueParsers.Text(values?["old_value"])}->{ValueParsers.Text(values?["new_value"])}";
        var isHidden = _format.IsTable() && reason.Length > LongestReason;
        return PrintableText.Escape(isHidden ? $"{parameter.Key}: [hidden - too long]" : reason);
    }

    private static JsonNode FormatScheduledRestart(ListedMember member)
    {
        var schedule = PrintableText.Escape(ValueParsers.Text(member.ScheduledRestart["schedule"]) ?? "");
        return ValueParsers.Text(member.ScheduledRestart["postgres_version"]) is { } version
            ? $"{schedule} if version < {PrintableText.Escape(version)}"
            : schedule;
    }

    private JsonNode Tags(ListedMember member) =>
        member.Tags.Count == 0
            ? ""
            : _format switch
            {
                OutputFormat.Json or OutputFormat.Yaml => member.Tags.DeepClone(),
                OutputFormat.Pretty => Yaml11Writer.Block(member.Tags).TrimEnd('\n'),
                _ => PrintableText.Escape(Yaml11Writer.Flow(member.Tags)),
            };

    private static IEnumerable<string> Remarks(ListedMember member)
    {
        if (member.CopiedBytes is { } copied)
        {
            yield return string.Create(
                CultureInfo.InvariantCulture,
                $" {member.Name}: base backup in progress, {copied / 1_000_000:N0} MB copied\n"
            );
        }

        if (member.Trouble.Length > 0)
        {
            yield return $" {member.Name}: {member.Trouble}\n";
        }
    }

    private static string Describe(UnreadableRecord record) => $"Unreadable DCS record {record.Key}: {record.Problem}";

    private string RecreatedSlotRemark(RecreatedSlot slot) =>
        $" Logical slot {slot.Name} had to be recreated on {slot.Member} at {slot.At}:"
        + " its consumer may have missed changes."
        + $" Resynchronize it, then run \"haagentctl acknowledge-slot {_name} {slot.Name}\"\n";

    private string Footer()
    {
        var footer =
            (_config.IsPaused ? " Maintenance mode: on\n" : "")
            + string.Concat(_config.DescribeInvalidSettings().Select(line => $" Invalid setting: {line}\n"))
            + string.Concat(_cluster.RecreatedSlots.Slots.Select(RecreatedSlotRemark))
            + string.Concat(_cluster.Unreadable.Select(record => $" {Describe(record)}\n"))
            + string.Concat(_members.SelectMany(Remarks));
        if (_cluster.Failover is not { IsPresent: true, ScheduledAt: { } at } request)
        {
            return footer;
        }

        footer += $" Switchover scheduled at: {IsoTime.Text(at)}\n";
        footer += request.Leader.IsNobody ? "" : $"{"from", 24}: {request.Leader}\n";
        return footer + (request.Candidate.IsNobody ? "" : $"{"to", 24}: {request.Candidate}\n");
    }
}
