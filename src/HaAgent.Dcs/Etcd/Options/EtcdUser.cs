namespace HaAgent.Dcs.Etcd.Options;

/// <summary>The credentials of an etcd user.</summary>
internal sealed record EtcdUser(string Name, string Password)
{
    /// <summary>Omits the password, so that it cannot appear in a log.</summary>
    public override string ToString() => Name;
}
