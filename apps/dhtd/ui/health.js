// The state of the cluster in a few words.
import { counted } from './format.js';

/** Returns {tone, text, alert} for the worst thing in an answer of /dht/status. */
export function healthOf({ name, search, ready, members, partitions, zones, other_cluster: otherCluster }) {
  if (search) return { tone: 'warning', text: 'Looking for a cluster', alert: search.summary };
  if (members.some((member) => member.name === name && !member.lease)) {
    const alert = "No contact with the cluster's leader. This node refuses requests, and its view may be out of date.";
    return { tone: 'bad', text: 'No lease', alert };
  }
  const { unserved, under_replicated: underReplicated, moving } = partitions;
  const down = members.filter((member) => member.state === 'down').length;
  // Nobody expects a cluster in one zone to survive the loss of this zone.
  const hasZones = zones.list.length > 1;
  const advice = hasZones ? zones.advice.join(' ') : '';
  if (unserved > 0) return { tone: 'bad', text: `${counted(unserved, 'partition')} unserved`, alert: advice };
  if (!ready) return { tone: 'warning', text: 'This node is not ready' };
  if (down > 0) return { tone: 'warning', text: `${counted(down, 'member')} down`, alert: advice };
  const silent = members.filter((member) => member.state === 'active' && !member.lease).length;
  if (silent > 0) return { tone: 'warning', text: `${counted(silent, 'member')} silent` };
  if (otherCluster) return { tone: 'warning', text: 'Two clusters', alert: otherCluster };
  if (underReplicated > 0) return { tone: 'warning', text: `${counted(underReplicated, 'partition')} short of copies` };
  if (moving > 0) return { tone: 'good', text: `Moving ${counted(moving, 'partition')}` };
  if (hasZones && !zones.survives_loss) return { tone: 'warning', text: 'Cannot lose a zone', alert: advice };
  return { tone: 'good', text: 'Healthy' };
}
