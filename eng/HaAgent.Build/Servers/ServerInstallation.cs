namespace HaAgent.Build.Servers;

/// <summary>A version of PostgreSQL or etcd other than the default one.</summary>
/// <param name="Name">The server and its version, such as <c>postgresql-18</c>.</param>
/// <param name="BinDirectory">The directory of its executables.</param>
internal sealed record ServerInstallation(string Name, string BinDirectory);
