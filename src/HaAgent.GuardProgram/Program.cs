using HaAgent.Guard;

// This executable contains only the lease guard, so that little memory has to be locked. "haagent guard" runs the same
// code but needs three times as much memory.
if (args is ["guard", var recordPath])
{
    return GuardCommand.Run(recordPath);
}

Console.Error.WriteLine("haagent-guard: this is the lease guard; haagent starts it automatically");
return 2;
