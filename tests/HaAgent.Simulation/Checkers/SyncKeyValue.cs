using System.Text.Json;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// The value of the <c>/sync</c> key. This type has its own parser, so that the checks do not depend on the code under
/// test.
/// </summary>
internal sealed record SyncKeyValue(string Leader, int Quorum, string[] Standbys)
{
    public static SyncKeyValue Parse(string value)
    {
        using var record = JsonDocument.Parse(value);
        return new(
            record.RootElement.GetProperty("leader").GetString() ?? "",
            record.RootElement.GetProperty("quorum").GetInt32(),
            (record.RootElement.GetProperty("sync_standby").GetString() ?? "").Split(
                ',',
                StringSplitOptions.RemoveEmptyEntries
            )
        );
    }
}
