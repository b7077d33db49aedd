namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>The system that a <see cref="DeploymentHost"/> boots.</summary>
/// <param name="MountCommand">
/// Takes the arguments <c>DISK COMMAND...</c>, mounts the file system at <c>DISK/root</c>, and executes the command.
/// </param>
/// <param name="Options">Further options of systemd-nspawn.</param>
internal sealed record HostImage(IReadOnlyList<string> MountCommand, IReadOnlyList<string> Options);
