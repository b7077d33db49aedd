namespace HaAgent.Bench.EarlyTakeover;

/// <summary>One case of the takeover benchmark.</summary>
internal sealed record TakeoverCase(string Name, bool LosesEtcdLeader = false, bool IsStrict = false)
{
    /// <summary>The only case in which Patroni is measured too, because each of its rounds takes a minute.</summary>
    public static readonly TakeoverCase Standard = new("Lost host with an etcd follower");

    public static readonly TakeoverCase AtRest = new("At rest");

    public static readonly IReadOnlyList<TakeoverCase> All =
    [
        AtRest,
        Standard,
        new("Lost host with etcd's leader", LosesEtcdLeader: true),
        new("Lost host in strict mode", IsStrict: true),
    ];

    public static TakeoverCase[] Find(string text) =>
        [.. All.Where(each => each.Name.Contains(text, StringComparison.OrdinalIgnoreCase))];
}
