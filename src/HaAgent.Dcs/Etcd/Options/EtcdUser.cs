namespace HaAgent.Dcs.Etcd.Options;

/// <summary>The credentials of an etcd user.</summary>
internal sealed record EtcdUser(string Name, string Password)
{
    /// <summary>Returns only the name, so that the password cannot appear in a log.</summary>
    public override string ToString() => Name;
}
