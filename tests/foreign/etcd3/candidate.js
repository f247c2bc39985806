// Stands for election with the npm package `etcd3`, and stands again after each error.
const { hostname } = require('os');
const { Etcd3 } = require('etcd3');

const LEASE_SECONDS = 3;
const election = new Etcd3({ hosts: 'http://etcd-0:2379' }).election('job', LEASE_SECONDS);

function stand(number) {
  const campaign = election.campaign(hostname());
  campaign.on('elected', () => console.log(`elected in campaign ${number}`));
  campaign.on('error', error => console.log(`deposed in campaign ${number}: ${error.message}`));
  campaign.once('error', () => setTimeout(stand, 1000, number + 1));
}

stand(1);
console.log('started');
